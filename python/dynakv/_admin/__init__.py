"""Administration: buckets, members, users, backups and replica comparison."""
