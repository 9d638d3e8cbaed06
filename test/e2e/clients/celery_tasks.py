"""A Celery application with the server as its broker and result store. Used by script_apps.py.

A worker imports this file. Run as a program, it submits tasks and prints their results as JSON.
"""

import json
import os

from celery import Celery, chord

app = Celery("celery_tasks", broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])


@app.task(throws=(TypeError,))
def add(a, b):
    return a + b


@app.task
def total(numbers):
    return sum(numbers)


@app.task(bind=True)
def count_retries(task):
    if task.request.retries < 2:
        raise task.retry(countdown=0)
    return task.request.retries


if __name__ == "__main__":
    print(json.dumps({
        "single": add.delay(1, 2).get(),
        "chain": (add.s(1, 2) | add.s(10) | add.s(100)).delay().get(),
        "chord": chord(add.s(n, n) for n in range(10))(total.s()).get(),
        "retried": count_retries.delay().get(),
        "failed": type(add.delay(1, "x").get(propagate=False)).__name__,
    }))
