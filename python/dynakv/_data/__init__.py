"""Reads and writes on a bucket, blocking and with asyncio."""
