"""What all commands use: options, connections, output and errors."""
