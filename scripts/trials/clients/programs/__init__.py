"""Applications that use a client library. See `clients.libraries` for the lines that they read and print."""
