"""An S3-compatible server on the loopback interface, for tests and benchmarks."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

BUCKET = "backups"
ACCESS_KEY, SECRET_KEY = "dummy-access-key", "dummy-secret-key"
_START_TIMEOUT_S = 60


@dataclass(frozen=True)
class S3Server:
    endpoint: str
    checks_credentials: bool

    @property
    def environment(self) -> dict[str, str]:
        """Variables that point boto3 at this server, and at nothing of the machine's own."""
        return {
            "AWS_ENDPOINT_URL": self.endpoint,
            "AWS_ENDPOINT_URL_S3": self.endpoint,
            "AWS_ACCESS_KEY_ID": ACCESS_KEY,
            "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
            "AWS_SESSION_TOKEN": "",
            "AWS_DEFAULT_REGION": "us-east-1",
            "AWS_EC2_METADATA_DISABLED": "true",
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
            "no_proxy": "127.0.0.1",
        }

    def client(self) -> Any:
        import boto3
        from botocore.config import Config

        return boto3.session.Session(ACCESS_KEY, SECRET_KEY, region_name="us-east-1").client(
            "s3",
            endpoint_url=self.endpoint,
            config=Config(proxies={}, defaults_mode="legacy", retries={"total_max_attempts": 1}),
        )


def find_server() -> str | None:
    """Return MinIO's program, or else moto's, which ``.ci/run`` installs without micromamba."""
    path = os.pathsep.join([str(Path(sys.executable).parent), *os.get_exec_path()])
    return shutil.which("minio", path=path) or shutil.which("moto_server", path=path)


@contextmanager
def running_server(folder: Path) -> Iterator[S3Server]:
    """Run a server with an empty bucket `BUCKET`, and its files in `folder`."""
    from botocore.exceptions import BotoCoreError, ClientError

    program = find_server()
    assert program is not None, "no S3 server is installed; .ci/run installs one"
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        port = probe.getsockname()[1]
    server = S3Server(f"http://127.0.0.1:{port}", checks_credentials=program.endswith("minio"))
    command = [program, "--host", "127.0.0.1", "--port", str(port)]
    if server.checks_credentials:
        command = [program, "server", "--quiet", "--address", f"127.0.0.1:{port}", "data"]
    environment = {
        "HOME": str(folder),
        "MINIO_ROOT_USER": ACCESS_KEY,
        "MINIO_ROOT_PASSWORD": SECRET_KEY,
        "MINIO_BROWSER": "off",
        "MINIO_UPDATE": "off",  # it would look for a newer version
        "MINIO_CALLHOME_ENABLE": "off",
        "MINIO_CI_CD": "on",  # it would refuse the root file system
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    log = folder / "log"
    with (
        log.open("wb") as output,
        subprocess.Popen(command, cwd=folder, env=environment, stdout=output, stderr=output) as run,
    ):
        try:
            client, deadline = server.client(), time.monotonic() + _START_TIMEOUT_S
            while True:
                try:
                    client.create_bucket(Bucket=BUCKET)
                    break
                except (BotoCoreError, ClientError):
                    assert run.poll() is None, log.read_text()
                    assert time.monotonic() < deadline, log.read_text()
                    threading.Event().wait(0.05)
            client.close()
            yield server
        finally:
            run.kill()
