"""The parts of scripts/try_memory.py."""
