"""The two clients that bench/compare measures with: redis-benchmark and bench/load."""
import json
import subprocess
from collections.abc import Iterable

from servers import Failure, Json, Server

RUN_LIMIT_S = 180


def run_client(server: Server, words: Iterable[object], cpu: int | None) -> str:
    """What the client prints. It runs on that CPU, or on any."""
    command = [str(word) for word in words]
    pinning = [] if cpu is None else ["taskset", "-c", str(cpu)]
    done = subprocess.run([*pinning, *command], capture_output=True, text=True,
                          timeout=RUN_LIMIT_S, check=False)
    if done.returncode != 0 or "rror" in done.stderr:
        raise Failure(f"{' '.join(command)[:500]} on {server.name}:\n"
                      f"{done.stdout[-500:]}{done.stderr}")
    return done.stdout


def redis_benchmark(server: Server, words: Iterable[object], cpu: int | None = None) -> str:
    """What redis-benchmark prints of a run without error replies."""
    text = run_client(server, ["redis-benchmark", "-h", "127.0.0.1", "-p", server.port, *words], cpu)
    if "rror" in text:
        raise Failure(f"redis-benchmark on {server.name}:\n{text[-500:]}")
    return text


def load(program: str, server: Server, words: Iterable[object], cpu: int | None = None) -> Json:
    """What bench/load reports of a run in which every request was answered without an error."""
    report: Json = json.loads(
        run_client(server, [program, "--port", server.port, "--no-fill", "--json", *words], cpu))
    if report["errors"] or report["unanswered"]:
        raise Failure(f"{server.name}: {report['errors']} errors, "
                      f"{report['unanswered']} without an answer")
    return report
