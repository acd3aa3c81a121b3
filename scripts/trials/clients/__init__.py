"""The parts of scripts/trials/try-clients."""
