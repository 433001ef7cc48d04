"""Runs jobs through the Sentinels in SENTINELS, and prints the key of each one's result."""

import os
import threading

from celery import Celery

URL = ";".join(f"sentinel://{each}" for each in os.environ["SENTINELS"].split())
OPTIONS = {
    "master_name": "mymaster",
    "sentinel_kwargs": {"socket_timeout": 0.5, "retry": None},
    "socket_timeout": 1.5,
    "socket_connect_timeout": 1.5,
    "health_check_interval": 1,
}
app = Celery("sentinel_celery", broker=URL, backend=URL)
app.conf.broker_transport_options = app.conf.result_backend_transport_options = OPTIONS
app.conf.redis_socket_timeout = 1.5
app.conf.result_backend_always_retry = True


@app.task(name="job")
def job():
    return 1


if __name__ == "__main__":
    while not threading.Event().wait(0.02):
        try:
            result = job.delay()
            # get() waits on a subscription, which has no timeout and so stays with a paused server.
            if any(result.successful() or threading.Event().wait(0.02) for _ in range(50)):
                print(f"celery-task-meta-{result.id}", flush=True)
        except Exception as error:
            print("!", repr(error), flush=True)
