"""The commands that move data in bulk: imports, exports, backups and copies."""
