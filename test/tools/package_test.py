#!/usr/bin/python3
"""The Debian packages: built, checked by lintian, and used in clean trees. It needs root on amd64,
and a Debian mirror.

    test/tools/package_test.py [Packages.test_...]

GF_PACKAGES names a directory of packages to test, in place of building them.
"""
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SCRIPTS = ROOT / "test/tools/package"
INSIDE = '--customize-hook=chroot "$1" '


def run(*words, **options):
    return subprocess.run(words, check=True, stdin=subprocess.DEVNULL, timeout=3600, **options)


@unittest.skipUnless(os.geteuid() == 0 and os.uname().machine == "x86_64", "needs root on amd64")
class Packages(unittest.TestCase):
    def setUp(self):
        run(ROOT / "tools/setup", "--package-test")
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def package(self, release, arch):
        folder = Path(os.environ.get("GF_PACKAGES", self.folder))
        if folder == self.folder:
            run(ROOT / "tools/package", "--arch", arch, "--output", folder, release)
        [path] = folder.glob(f"gofish_*+deb{release}_{arch}.deb")
        return path

    def check_life_cycle(self, release):
        """The machine has no network. Its kernel finds an NVMe disk without an initrd."""
        tree, disk, log = (self.folder / name for name in ("tree", "disk", "log"))
        run(ROOT / "tools/deb/tree", release, tree,
            "--include=systemd-sysv,dbus,procps,redis-tools,linux-image-cloud-amd64",
            "--include=curl,openssl,logrotate",
            f"--customize-hook=upload {self.package(release, 'amd64')} /gofish.deb",
            INSIDE + 'apt-get -qy satisfy "$(dpkg-deb -f "$1/gofish.deb" Depends)"',
            f"--customize-hook=copy-in {SCRIPTS}/life_cycle /", env={**os.environ, "INITRD": "No"})
        run("mkfs.ext4", "-q", "-d", tree, disk, "3G")
        run("qemu-system-x86_64", "-smp", "2", "-m", "1024", "-nodefaults", "-display", "none",
            "-no-reboot", "-serial", f"file:{log}", "-kernel", tree / "vmlinuz",
            "-drive", f"file={disk},format=raw,if=none,id=disk,cache=unsafe",
            "-device", "nvme,drive=disk,serial=1",
            "-append", "root=/dev/nvme0n1 rw rootwait console=ttyS0 quiet panic=-1 no_timer_check "
                       "systemd.wants=dbus.service systemd.run=/life_cycle")
        output = log.read_text(errors="replace")
        print(output)
        self.assertTrue("all checks passed" in output)

    def test_debian_12(self):
        self.check_life_cycle("12")

    def test_debian_13(self):
        self.check_life_cycle("13")

    def test_arm64(self):
        run(ROOT / "tools/deb/tree", "13", "/dev/null", "--architectures=amd64,arm64",
            "--include=qemu-user,redis-tools",
            f"--customize-hook=upload {self.package('13', 'arm64')} /gofish.deb",
            f"--customize-hook=copy-in {SCRIPTS}/smoke /",
            INSIDE + "apt-get -qy install /gofish.deb", INSIDE + "/smoke")


if __name__ == "__main__":
    unittest.main()
