"""What differs between operating systems.

No other code calls what Windows or macOS lacks, except the modules that run only on Linux.
"""
