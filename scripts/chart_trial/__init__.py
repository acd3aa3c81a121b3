"""The parts of scripts/try_chart.py."""
