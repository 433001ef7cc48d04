"""Backups in an S3-compatible object store, through boto3."""

from __future__ import annotations

import base64
import hashlib
import json
import os
import re
import secrets
import threading
import time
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
_LEASE_BYTES_MAX = 4096
_DOWNLOAD_ATTEMPTS = 6
_BACKOFF_S = 0.25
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


def is_refusal(error: BaseException | None) -> bool:
    """Return whether the store refused access, as opposed to failing or being unreachable."""
    metadata = (getattr(error, "response", None) or {}).get("ResponseMetadata", {})
    code = _code_of(error)
    # An object may also be archived, or encrypted with a key that is not available.
    is_about_object = code == "AccessDenied" or code not in _ERRORS
    return is_about_object and metadata.get("HTTPStatusCode") in (400, 403)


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
    """A `Folder` in an object store. Its lock is a lease that the holder renews.

    Once a lease is lost, the locked folder and its children refuse to write and delete.
    """

    def __init__(
        self, client: Any, bucket: str, prefix: str, parent: S3Folder | None = None
    ) -> None:
        self._client, self._bucket, self._prefix = client, bucket, prefix
        self._parent = parent
        self._lease: _Lease | None = None

    @property
    def location(self) -> str:
        return f"s3://{self._bucket}/{self._prefix}".removesuffix("/")

    def child(self, name: str) -> S3Folder:
        return S3Folder(self._client, self._bucket, f"{self._prefix}{name}/", self)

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
        self._confirm_lease()
        with self._reporting("write", name):
            self._client.put_object(**self._at(name), Body=content, ContentMD5=digest, **condition)

    def delete(self, name: str) -> None:
        self._confirm_lease()
        with self._reporting("delete", name):
            self._client.delete_object(**self._at(name))

    def remove_if_empty(self) -> None:
        """Do nothing: a prefix exists only while it has objects."""

    @contextmanager
    def lock(self) -> Iterator[bool]:
        lease = _Lease(S3Folder(self._client, self._bucket, self._prefix))
        if not lease.take():
            yield False
            return
        self._lease = lease
        try:
            with lease.renewed():
                yield True
        finally:
            self._lease = None

    def is_locked(self) -> bool:
        return _Lease(self).condition_to_take() is None

    def _confirm_lease(self) -> None:
        if self._lease is not None:
            self._lease.confirm()
        elif self._parent is not None:
            self._parent._confirm_lease()

    def _at(self, name: str) -> dict[str, str]:
        return {"Bucket": self._bucket, "Key": self._prefix + name}

    def _get(self, name: str, bytes_max: int) -> tuple[bytes, dict[str, Any]] | None:
        """Download an object. boto3 repeats a request only until the body of the reply begins."""
        from botocore.exceptions import HTTPClientError, IncompleteReadError
        from urllib3.exceptions import HTTPError

        with self._reporting("read", name):
            failures = 0
            while True:
                try:
                    reply = self._client.get_object(**self._at(name))
                except self._client.exceptions.NoSuchKey:
                    return None
                try:
                    with closing(reply["Body"]) as body:
                        is_whole = reply["ContentLength"] <= bytes_max
                        return body.read() if is_whole else body.read(bytes_max), reply
                except (HTTPClientError, IncompleteReadError, HTTPError):
                    failures += 1
                    if failures == _DOWNLOAD_ATTEMPTS:
                        raise
                time.sleep(_BACKOFF_S * 2**failures)

    def _list(self, field: str) -> Iterator[dict[str, Any]]:
        with self._reporting("list", ""):
            pages = self._client.get_paginator("list_objects_v2")
            for page in pages.paginate(Bucket=self._bucket, Prefix=self._prefix, Delimiter="/"):
                yield from page.get(field, ())

    @contextmanager
    def _reporting(self, action: str, name: str) -> Iterator[None]:
        from botocore import exceptions, parsers
        from urllib3.exceptions import HTTPError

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
            HTTPError,
        ) as error:
            raise _ERRORS.get(_code_of(error), StorageError)(f"{what}: {error}") from error


class _Lease:
    """The right to write to a folder. It expires unless it is renewed."""

    def __init__(self, folder: S3Folder) -> None:
        self._folder = folder
        holder = {"space": _process_space(), "pid": os.getpid(), "nonce": secrets.token_hex(8)}
        self._content = json.dumps(holder).encode()
        self._renewing = threading.Lock()
        self._renewed_at = time.time()  # the monotonic clock stops while the machine is suspended
        self._is_lost = False

    def condition_to_take(self) -> dict[str, str] | None:
        """Return the condition of a write that takes the lease; None while it is held."""
        found = self._folder._get(LEASE_FILE, _LEASE_BYTES_MAX)
        if found is None:
            return {"IfNoneMatch": "*"}
        lease, reply = found
        date = reply["ResponseMetadata"]["HTTPHeaders"].get("date", "")
        now = datetime.now(UTC)
        with suppress(ValueError):
            now = parsedate_to_datetime(date)  # the store's clock, as for LastModified
        has_expired = (now - reply["LastModified"]).total_seconds() > _LEASE_S
        return {"IfMatch": reply["ETag"]} if has_expired or _holder_has_ended(lease) else None

    def take(self) -> bool:
        condition = self.condition_to_take()
        return condition is not None and self._write(condition)

    def confirm(self) -> None:
        """Raise `StorageError` unless the lease is still held. It is renewed if that is overdue."""
        if not 0 <= time.time() - self._renewed_at < 2 * _RENEWAL_S:
            self._renew()
        if self._is_lost:
            raise StorageError(
                f"another process has taken over {self._folder.location}, because the lease of "
                "this one had expired"
            )

    @contextmanager
    def renewed(self) -> Iterator[None]:
        """Keep the lease during a block, and then release it."""
        released = threading.Event()

        def renew() -> None:
            while not released.wait(_RENEWAL_S):
                with suppress(DynakvError):
                    self._renew()

        renewal = threading.Thread(target=renew, name="dynakv backup lease", daemon=True)
        renewal.start()
        try:
            yield
        finally:
            released.set()
            renewal.join()
            with suppress(DynakvError):  # it expires in any case
                self.confirm()
                if self._own_tag() is not None:
                    self._folder.delete(LEASE_FILE)

    def _own_tag(self) -> str | None:
        found = self._folder._get(LEASE_FILE, _LEASE_BYTES_MAX)
        return found[1]["ETag"] if found and found[0] == self._content else None

    def _renew(self) -> None:
        with self._renewing:
            began = time.time()
            tag = None if self._is_lost else self._own_tag()
            self._is_lost = tag is None or not self._write({"IfMatch": tag})
            self._renewed_at = began

    def _write(self, condition: dict[str, str]) -> bool:
        try:
            self._folder.write(LEASE_FILE, self._content, **condition)
        except StorageError as error:
            code = _code_of(error.__cause__)
            if code in ("PreconditionFailed", "ConditionalRequestConflict", "NoSuchKey"):
                return self._own_tag() is not None  # boto3 may have repeated our write
            if code != "NotImplemented":
                raise
            self._folder.write(LEASE_FILE, self._content)  # the store has no conditional writes
        return True
