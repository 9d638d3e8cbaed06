#!/usr/bin/python3
"""The tarball and the image: in clean trees, and under other kernels in qemu. It needs root on amd64,
and a Debian mirror.

    test/tools/portable_test.py [Tarball.test_...]

GF_PACKAGES names a directory for all that is built or fetched. What it already has is used again.
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from package import session                        # noqa: E402
from support import s3                             # noqa: E402
from support.certificates import Certificate       # noqa: E402
from support.fixture import eventually             # noqa: E402
from support.server import free_port               # noqa: E402

ROOT = Path(__file__).resolve().parents[2]
SCRIPTS = ROOT / "test/tools/package"
PROGRAMS = ["gofish", *(f"gofish-{name}" for name in ("backup", "cluster", "compare", "inspect", "rdb-export", "rdb-import"))]
PATH = "PATH=/usr/local/bin:/usr/bin:/bin"
# Of a tree, only one folder can be written. The mounts end with the last process that sees them.
ENTER = """tree=$1 user=$2 folder=$3; shift 3
mount --bind "$tree" "$tree" && mount --bind "$tree$folder" "$tree$folder" && mount -o remount,bind,ro "$tree" &&
mount -t proc proc "$tree/proc" && mount --bind /dev/null "$tree/dev/null" &&
exec chroot --userspec="$user" "$tree" /usr/bin/env -i "$@" """


def run(*words, **options):
    return subprocess.run(words, **{"check": True, "stdin": subprocess.DEVNULL, "timeout": 3600, **options})


def setUpModule():
    global STORE
    if os.geteuid() != 0 or os.uname().machine != "x86_64":
        raise unittest.SkipTest("needs root on amd64")
    run(ROOT / "tools/setup", "--package-test")
    os.umask(0o022)
    STORE = Path(os.environ.get("GF_PACKAGES") or unittest.enterModuleContext(tempfile.TemporaryDirectory()))


def packed(arch, suffix):
    pattern = f"gofish-*-linux-{arch}.{suffix}"
    if not any(STORE.glob(pattern)):
        run(ROOT / "tools/package", "--portable", "--arch", arch, "--output", STORE)
    [path] = STORE.glob(pattern)
    return path


def debian(name, release, *options):
    if not (STORE / name).exists():
        run(ROOT / "tools/deb/tree", release, STORE / f"{name}.new", *options)
        (STORE / f"{name}.new").rename(STORE / name)
    return STORE / name


def extracted(release, arch, packages):
    """A tree of only these packages and what they depend on."""
    return debian(f"{release}-{arch}-{re.split('[,/]', packages)[0]}", release, "--variant=extract",
                  f"--architectures={arch}", f"--include={packages}")


def cross_built():
    if not (STORE / "cross/kernel").exists():
        (STORE / "cross").mkdir(exist_ok=True)
        run(ROOT / "tools/deb/tree", "12", "/dev/null", "--architectures=amd64,arm64",
            '--customize-hook=mkdir "$1/source"', f"--customize-hook=copy-in {ROOT}/core {ROOT}/test /source",
            '--customize-hook=chroot "$1" /source/test/tools/package/cross_build',
            f"--customize-hook=sync-out /out {STORE}/cross")
    return STORE / "cross"


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.tree = self.folder / "tree"

    def put(self, source, path):
        """Copies a file into the tree."""
        target = self.tree / path.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(source, target)

    def unpack(self, arch, path):
        top = self.tree / path.lstrip("/")
        top.mkdir(parents=True)
        run("tar", "-C", top, "--strip-components=1", "-xf", packed(arch, "tar.gz"))
        return top

    def enter(self, user, folder, *environment):
        """From now on, `inside` begins a command that runs in the tree."""
        for name in "proc", "dev":
            (self.tree / name).mkdir(exist_ok=True)
        (self.tree / "dev/null").unlink(missing_ok=True)
        (self.tree / "dev/null").touch()
        self.inside = ["unshare", "--mount", "sh", "-c", ENTER, "sh", self.tree, user, folder, *environment,
                       "sh", "-c", f'cd {folder} && exec "$@"', "sh"]

    def call(self, *words, status=0):
        done = run(*self.inside, *map(str, words), check=False, text=True, timeout=120,
                   stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def check_first_use(self):
        for name in PROGRAMS:
            self.assertRegex(self.call(name, "--version"), f"^{name} [0-9.]+\n$")
        session.play(*self.inside, "gofish")


class Tarball(Case):
    TOP = "/opt/go fish:1"

    def ask(self, *words):
        return run("redis-cli", "-p", self.port, *words, check=False, capture_output=True, text=True).stdout.strip()

    def start(self, *options):
        """As a daemon. Returns its folder in /proc."""
        self.call("gofish", "--port", self.port, "--bind", "127.0.0.1", "--cores", 2, "--dir", "daemon", "--daemonize", "yes",
                  "--pidfile", "pid", "--logfile", "log", "--load-module", "/tally.so /fault.so", *options)
        pid = int((self.tree / "work/pid").read_text())
        process = os.pidfd_open(pid)
        self.addCleanup(os.close, process)
        self.addCleanup(self.kill, process)
        self.assertTrue(eventually(lambda: self.ask("DBSIZE").isdigit(), 60))
        return Path(f"/proc/{pid}")

    @staticmethod
    def kill(process):
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(process, signal.SIGKILL)

    def install(self):
        top = self.unpack("amd64", self.TOP)
        (self.tree / "usr/local/bin").mkdir(parents=True, exist_ok=True)
        for name in PROGRAMS:
            (self.tree / "usr/local/bin" / name).symlink_to(f"{self.TOP}/bin/{name}")
        for source in top / "share/doc/gofish/examples/tally.c", ROOT / "test/module/fault.c":
            run("cc", "-fPIC", "-shared", "-I", top / "include/gofish", "-o", self.tree / f"{source.stem}.so", source)
        (self.tree / "work").mkdir()
        os.chown(self.tree / "work", 1234, 1234)
        self.enter("1234:1234", "/work", PATH, "TMPDIR=/work")

    def check(self, bundle):
        """`bundle` is where the system has its certificates."""
        self.install()
        self.check_first_use()

        ca, self.port, tls_port = Certificate(), str(free_port()), free_port()
        own = Certificate(ca, names="IP:127.0.0.1,DNS:pike.test")
        self.put(own.path, "/tls.crt")
        self.put(own.key, "/tls.key")
        (self.tree / "etc/hosts").write_text("127.0.0.1 pike.test\n")
        process = self.start("--tls-port", tls_port, "--tls-cert-file", "/tls.crt", "--tls-key-file", "/tls.key",
                             "--tls-auth-clients", "no")
        self.assertEqual(self.ask("TALLY.ADD", "votes", "apples", "3"), "3")
        self.assertEqual((process / "comm").read_text(), "gofish\n")
        libraries = re.findall(r"/.*/lib[^/]*\.so.*", (process / "maps").read_text())
        self.assertEqual({self.TOP in path for path in libraries}, {True})

        with s3.Mock(self.folder / "bucket", own) as mock:
            (self.folder / "bucket").mkdir(exist_ok=True)
            backup = ["env", "PATH=/usr/bin:/bin", f"AWS_ENDPOINT_URL={mock.url}", f"AWS_REGION={s3.REGION}",
                      f"AWS_ACCESS_KEY_ID={s3.KEY}", f"AWS_SECRET_ACCESS_KEY={s3.SECRET}",
                      f"AWS_SESSION_TOKEN={s3.TOKEN}", "/usr/local/bin/gofish-backup"]
            take = [*backup, "take", "s3://bucket", "--host", "pike.test", "--port", tls_port, "--tls"]
            self.assertIn("certificate", self.call(*take, status=1))
            self.put(ca.path, bundle)
            self.call(*take)
            self.call(*backup, "verify", "s3://bucket", "--load-module", "/tally.so /fault.so")

        # A salvage that crashes runs the program again.
        self.assertEqual(self.ask("FAULT.REPLAY", "bad", "ABORT"), "OK")
        self.ask("SHUTDOWN")
        self.assertTrue(eventually(lambda: not (self.tree / "work/pid").exists(), 60))
        with subprocess.Popen([*self.inside, "gofish", "--port", self.port, "--cores", "2", "--dir", "daemon", "--logfile", "log",
                               "--load-module", "/tally.so /fault.so", "--salvage", "salvaged"]) as server:
            eventually(lambda: server.poll() is not None or self.ask("DBSIZE").isdigit(), 60)
            votes = self.ask("TALLY.GET", "votes", "apples")
            server.kill()
        self.assertEqual(votes, "3")
        self.assertIn("the salvage starts again", (self.tree / "work/log").read_text())

    def check_debian(self, release):
        run("cp", "-a", debian(release, release), self.tree)
        self.check("/etc/ssl/certs/ca-certificates.crt")

    def test_debian_11(self):
        self.check_debian("11")

    def test_debian_13(self):
        self.check_debian("13")

    def test_without_glibc(self):
        """The certificates are where Fedora has them."""
        for name in "bin", "usr/bin", "etc":
            (self.tree / name).mkdir(parents=True)
        shutil.copy(extracted("12", "amd64", "busybox-static") / "bin/busybox", self.tree / "bin")
        for name in "bin/sh", "bin/readlink", "usr/bin/env":
            (self.tree / name).symlink_to("/bin/busybox")
        self.check("/etc/pki/tls/certs/ca-bundle.crt")

    def test_each_library_has_its_licence(self):
        top = self.unpack("amd64", "/gofish")
        notices = top / "share/doc/gofish/libraries"
        packages = re.findall(r"^([a-z]\S+) \S+ \S+$", (notices / "README").read_text(), re.M)
        self.assertLessEqual({"libc6", "libssl3", "libcurl4", "libmimalloc2.0"}, set(packages))
        for name in *packages, "libraft-dev", "common-licenses/LGPL-2.1":
            self.assertIn("copyright", (notices / name).read_text().lower(), name)
        self.assertEqual((top / "LICENSE").read_text(), (ROOT / "LICENSE").read_text())


class Image(Case):
    def load(self, arch, transport):
        """Returns its configuration. skopeo reads images as podman does, and checks the digests."""
        copy = self.folder / transport
        run("skopeo", "--insecure-policy", "copy", f"{transport}:{packed(arch, 'oci.tar')}", f"dir:{copy}")
        manifest = json.loads((copy / "manifest.json").read_text())
        [layer] = manifest["layers"]
        self.tree.mkdir(exist_ok=True)
        run("tar", "-C", self.tree, "-xf", copy / layer["digest"].removeprefix("sha256:"))
        config = json.loads((copy / manifest["config"]["digest"].removeprefix("sha256:")).read_text())
        self.assertEqual(config["architecture"], arch)
        return config["config"]

    def test_it_serves_without_root_and_has_what_the_chart_uses(self):
        config = self.load("amd64", "oci-archive")
        self.assertEqual((config["User"], config["Entrypoint"]), ("10001:10001", ["gofish"]))
        self.enter(config["User"], config["WorkingDir"], *config["Env"])
        self.check_first_use()
        self.assertTrue((self.tree / "data/gofish").exists())
        self.assertEqual(self.call("bash", "-c", "sleep 0 && timeout 9 tar -czf - /etc/passwd 2>/dev/null | tar -xzO | "
                                                 "grep ^gofish | sed 's/:.*//' && printenv GOFISH_BIND"), "gofish\n* -::*\n")
        self.assertIn("BEGIN CERTIFICATE", self.call("head", "-1", "/usr/lib/ssl/cert.pem"))

    def test_arm64_in_the_format_of_docker(self):
        self.load("arm64", "docker-archive")
        self.assertIn("AArch64", run("readelf", "-h", self.tree / "usr/bin/gofish", capture_output=True, text=True).stdout)


class Kernels(Case):
    MACHINES = {"amd64": ("qemu-system-x86_64", "console=ttyS0 no_timer_check"),
                "arm64": ("qemu-system-aarch64", "-M", "virt", "-cpu", "neoverse-n1", "console=ttyAMA0")}

    def boot(self, arch, kernel, variables):
        """The machine has no network and no disk. Its Debian is only for the tests' own programs."""
        run("cp", "-a", extracted("12", arch, "python3,busybox-static,redis-server,libcriterion3,libmimalloc2.0,liburing2"), self.tree)
        self.unpack(arch, "/gofish")
        (self.tree / "bin/sh").unlink(missing_ok=True)
        (self.tree / "bin/sh").symlink_to("busybox")
        shutil.copytree(ROOT / "test", self.tree / "test", ignore=shutil.ignore_patterns("node_modules", "data"))
        shutil.copy(ROOT / "README.md", self.tree)
        shutil.copy(SCRIPTS / "guest", self.tree / "init")
        if arch == "arm64":
            shutil.copy(cross_built() / "test_memory", self.tree)
        run("sh", "-c", "find . | cpio -o -H newc >../initrd", cwd=self.tree)
        *qemu, console = self.MACHINES[arch]
        run(*qemu, "-smp", "2", "-m", "4096", "-nodefaults", "-display", "none", "-no-reboot",
            "-serial", f"file:{self.folder}/log", "-kernel", kernel, "-initrd", self.folder / "initrd",
            "-append", f"{console} quiet panic=-1 {variables}")
        output = (self.folder / "log").read_text(errors="replace")
        print(output)
        self.assertTrue("\nall checks passed" in output)

    def test_linux_5_10(self):
        [kernel] = extracted("11", "amd64", "linux-image-cloud-amd64/bullseye").glob("boot/vmlinuz-5.10.*")
        self.boot("amd64", kernel, "PAGE_KIB=4 DRIVER=epoll")

    def test_arm64_with_pages_of_16_kib(self):
        [kernel] = extracted("13", "arm64", "linux-image-arm64-16k").glob("boot/vmlinuz-*")
        self.boot("arm64", kernel, "PAGE_KIB=16 DRIVER=io_uring")

    def test_arm64_with_pages_of_64_kib(self):
        self.boot("arm64", cross_built() / "kernel", "PAGE_KIB=64 DRIVER=io_uring")


if __name__ == "__main__":
    unittest.main()
