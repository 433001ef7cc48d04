"""The commands that work on this machine: its nodes, their files and simulations."""
