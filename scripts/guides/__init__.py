"""The parts of scripts/try_guides.py."""
