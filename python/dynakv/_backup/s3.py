"""Backups in an S3-compatible object store, through boto3."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
import secrets
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from pathlib import Path
from typing import Any

from dynakv._common.exceptions import (
    AuthError,
    ConfigError,
    DiskFull,
    DynakvError,
    StorageError,
)

LEASE_FILE = "lease.json"
_LEASE_S = 60.0
_RENEWAL_S = 15.0
_ERRORS: dict[str, type[DynakvError]] = {
    "AccessDenied": AuthError,
    "AuthorizationHeaderMalformed": AuthError,
    "ExpiredToken": AuthError,
    "InvalidAccessKeyId": AuthError,
    "InvalidToken": AuthError,
    "SignatureDoesNotMatch": AuthError,
    "InvalidBucketName": ConfigError,
    "NoSuchBucket": ConfigError,
    "QuotaExceeded": DiskFull,
    "XMinioAdminBucketQuotaExceeded": DiskFull,
    "XMinioStorageFull": DiskFull,
}


def open_s3(url: str, endpoint_url: str | None, client: Any) -> S3Folder:
    """Return the folder that ``s3://BUCKET/PREFIX`` names."""
    bucket, _, prefix = url.partition(":")[2].lstrip("/").partition("/")
    if not re.fullmatch(r"[\w.-]+", bucket):  # The URL is not quoted: it may hold a password.
        raise ConfigError(
            "an S3 location has the form s3://BUCKET/PREFIX; give the endpoint with "
            "--endpoint-url, and credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        )
    parts = [part for part in prefix.split("/") if part]
    return S3Folder(client or _new_client(endpoint_url), bucket, "".join(f"{p}/" for p in parts))


def _new_client(endpoint_url: str | None) -> Any:
    try:
        import boto3
        from botocore.config import Config
        from botocore.exceptions import BotoCoreError
    except ImportError:
        raise ConfigError("backups in S3 need boto3: pip install 'dynakv[s3]'") from None
    config = Config(
        connect_timeout=5,
        read_timeout=30,
        retries={"mode": "standard", "total_max_attempts": 4},
        # Not every S3-compatible store has the newer checksums; uploads carry Content-MD5.
        request_checksum_calculation="when_required",
        response_checksum_validation="when_required",
    )
    try:
        return boto3.session.Session().client("s3", endpoint_url=endpoint_url, config=config)
    except (BotoCoreError, ValueError) as error:
        raise ConfigError(f"cannot set up the S3 client: {error}") from None


def _code_of(error: BaseException | None) -> str:
    return str((getattr(error, "response", None) or {}).get("Error", {}).get("Code", ""))


def _process_space() -> str:
    """Identify the processes whose IDs mean the same as ours; empty if that is unknown."""
    with suppress(OSError):
        boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
        return f"{boot} {os.readlink('/proc/self/ns/pid')}"
    return ""


def _holder_has_ended(lease: bytes) -> bool:
    with suppress(ValueError, KeyError, TypeError):
        holder = json.loads(lease)
        if holder["space"] and holder["space"] == _process_space():
            try:
                os.kill(holder["pid"], 0)
            except OSError as error:
                return isinstance(error, ProcessLookupError)
    return False


class S3Folder:
    """A `Folder` in an object store. Its lock is a lease that the holder renews."""

    def __init__(self, client: Any, bucket: str, prefix: str) -> None:
        self._client, self._bucket, self._prefix = client, bucket, prefix

    @property
    def location(self) -> str:
        return f"s3://{self._bucket}/{self._prefix}".removesuffix("/")

    def child(self, name: str) -> S3Folder:
        return S3Folder(self._client, self._bucket, f"{self._prefix}{name}/")

    def folders(self) -> list[str]:
        listed = self._list("CommonPrefixes")
        return [each["Prefix"].removeprefix(self._prefix).removesuffix("/") for each in listed]

    def files(self) -> dict[str, int]:
        listed = self._list("Contents")
        sizes = {each["Key"].removeprefix(self._prefix): each["Size"] for each in listed}
        sizes.pop("", None)  # the marker of a folder that a console created
        return sizes

    def read(self, name: str, bytes_max: int) -> bytes | None:
        found = self._get(name, bytes_max)
        return None if found is None else found[0]

    def write(self, name: str, content: bytes, **condition: str) -> None:
        digest = base64.b64encode(hashlib.md5(content, usedforsecurity=False).digest()).decode()
        with self._reporting("write", name):
            self._client.put_object(**self._at(name), Body=content, ContentMD5=digest, **condition)

    def delete(self, name: str) -> None:
        with self._reporting("delete", name):
            self._client.delete_object(**self._at(name))

    def remove_if_empty(self) -> None:
        """Do nothing: a prefix exists only while it has objects."""

    @contextmanager
    def lock(self) -> Iterator[bool]:
        holder = {"space": _process_space(), "pid": os.getpid(), "nonce": secrets.token_hex(8)}
        lease = json.dumps(holder).encode()
        if not self._take_lease(lease):
            yield False
            return
        released = threading.Event()

        def renew() -> None:
            while not released.wait(_RENEWAL_S):
                with suppress(DynakvError):
                    self.write(LEASE_FILE, lease)

        renewal = threading.Thread(target=renew, name="dynakv backup lease", daemon=True)
        renewal.start()
        try:
            yield True
        finally:
            released.set()
            renewal.join()
            with suppress(DynakvError):  # it expires in any case
                self.delete(LEASE_FILE)

    def is_locked(self) -> bool:
        return self._lease_condition() is None

    def _lease_condition(self) -> dict[str, str] | None:
        """Return the condition of a write that takes the lease; None while it is held."""
        found = self._get(LEASE_FILE, 4096)
        if found is None:
            return {"IfNoneMatch": "*"}
        lease, reply = found
        date = reply["ResponseMetadata"]["HTTPHeaders"].get("date", "")
        now = datetime.now(UTC)
        with suppress(ValueError):
            now = parsedate_to_datetime(date)  # the store's clock, as for LastModified
        has_expired = (now - reply["LastModified"]).total_seconds() > _LEASE_S
        return {"IfMatch": reply["ETag"]} if has_expired or _holder_has_ended(lease) else None

    def _take_lease(self, lease: bytes) -> bool:
        condition = self._lease_condition()
        if condition is None:
            return False
        try:
            self.write(LEASE_FILE, lease, **condition)
        except StorageError as error:
            code = _code_of(error.__cause__)
            if code in ("PreconditionFailed", "ConditionalRequestConflict", "NoSuchKey"):
                return self.read(LEASE_FILE, 4096) == lease  # boto3 may have repeated our write
            if code != "NotImplemented":
                raise
            self.write(LEASE_FILE, lease)  # the store has no conditional writes
        return True

    def _at(self, name: str) -> dict[str, str]:
        return {"Bucket": self._bucket, "Key": self._prefix + name}

    def _get(self, name: str, bytes_max: int) -> tuple[bytes, dict[str, Any]] | None:
        with self._reporting("read", name):
            try:
                reply = self._client.get_object(**self._at(name))
            except self._client.exceptions.NoSuchKey:
                return None
            with closing(reply["Body"]) as body:
                is_whole = reply["ContentLength"] <= bytes_max
                return body.read() if is_whole else body.read(bytes_max), reply

    def _list(self, field: str) -> Iterator[dict[str, Any]]:
        with self._reporting("list", ""):
            pages = self._client.get_paginator("list_objects_v2")
            for page in pages.paginate(Bucket=self._bucket, Prefix=self._prefix, Delimiter="/"):
                yield from page.get(field, ())

    @contextmanager
    def _reporting(self, action: str, name: str) -> Iterator[None]:
        from botocore import exceptions, parsers

        what = f"cannot {action} s3://{self._bucket}/{self._prefix}{name}"
        try:
            yield
        except exceptions.NoCredentialsError as error:
            raise AuthError(
                f"{what}: no S3 credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
            ) from error
        except (
            exceptions.BotoCoreError,
            exceptions.ClientError,
            parsers.ResponseParserError,
        ) as error:
            raise _ERRORS.get(_code_of(error), StorageError)(f"{what}: {error}") from error
