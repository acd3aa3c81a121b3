"""The parts of scripts/trials/try-chart."""
