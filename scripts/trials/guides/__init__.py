"""The parts of scripts/trials/try-guides."""
