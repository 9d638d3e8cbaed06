#!/usr/bin/python3
"""What the package and the chart give their users, without building or installing either."""
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CHART = "tools/k8s/chart"
RELEASES = ("c7430c1", "36ed9fff", "aec233b9")


def output(*words):
    return subprocess.check_output(words, cwd=ROOT, text=True, stderr=subprocess.PIPE, timeout=100)


class Case(unittest.TestCase):
    def folder(self):
        return Path(self.enterContext(tempfile.TemporaryDirectory()))


class Package(Case):
    def test_its_manual_has_no_dead_link(self):
        folder = self.folder()
        output(ROOT / "tools/deb/handbook", folder)
        links = [page.parent / target for page in folder.rglob("*.md")
                 for target in re.findall(r"\]\(([^)#:\s]+)[#)]", page.read_text())]
        self.assertEqual([link for link in links if not link.is_file()], [])
        self.assertIn(folder / "docs/../tools/k8s/README.md", links)

    def test_its_rules_name_files_that_exist(self):
        rules = (ROOT / "tools/deb/debian/rules").read_text()
        names = re.findall(r"tools/\S+", rules)
        names += [f"tools/deb/debian/gofish.{unit}.service" for unit in re.findall(r"--name=(\S+)", rules)]
        self.assertLessEqual({"alerts.yaml", "dashboard.json", "handbook", "gofish.gofish-archive.service"},
                             {Path(name).name for name in names if (ROOT / name).exists()})


@unittest.skipUnless(shutil.which("helm"), "no helm")
class Chart(Case):
    def render(self, chart, values=""):
        return output("helm", "template", "shop", chart, "--kube-version", "1.30.0", "--set", values)

    def needs(self, chart, values=""):
        """The image, and the flags, variables and ports that it must know."""
        return sorted(re.findall(r"image: .*|- --.*|GOFISH_\w+|\w*[pP]ort: \d+", self.render(chart, values)))

    def charts_of(self, commit):
        """Its own, and today's with its values: `helm upgrade --reuse-values` renders that."""
        old, new = self.folder(), shutil.copytree(ROOT / CHART, self.folder() / "chart")
        output("git", "archive", "--output", old / "chart.tar", commit, CHART)
        output("tar", "-C", old, "-xf", old / "chart.tar")
        shutil.copy(old / CHART / "values.yaml", new)
        return old / CHART, new

    def test_old_values_ask_nothing_new_of_their_image(self):
        for old, new in map(self.charts_of, RELEASES):
            for values in "", "image=registry:5000/gofish:mine":
                self.assertEqual(self.needs(new, values), self.needs(old, values))
            self.assertIn("--balancer-port", self.render(new, "image=gofish:0.10.0,backup.to=s3://b,backup.roleArn=r"))

    def test_an_old_image_among_new_values(self):
        self.assertNotIn("--http-port", self.render(CHART, "image=gofish:0.1.0"))
        with self.assertRaises(subprocess.CalledProcessError) as failure:
            self.render(CHART, "image=gofish:0.1.0,tls.secretName=tls")
        self.assertIn("set a newer image", failure.exception.stderr)

    def test_a_held_version_is_a_variable_and_no_flag(self):
        for values in "spread=false", "spread=true", "spread=true,copies=3":
            added = set(self.needs(CHART, values + ",holdVersion=3")) - set(self.needs(CHART, values))
            self.assertEqual(added, {"GOFISH_CLUSTER_HOLD_VERSION"})

    def test_a_cache_evicts_by_hits_if_its_image_can_and_no_policy_is_given(self):
        for values, policies in (("", ["allkeys-hits"]), (",copies=3", []), (",image=gofish:0.2.0", []),
                                 (",image=gofish:0.20.0", ["allkeys-hits"]), (",cachePolicy=null", []),
                                 (",options.maxmemory-policy=noeviction", ["noeviction"])):
            text = self.render(CHART, "spread=true" + values)
            self.assertEqual(re.findall(r"--maxmemory-policy=(.*)", text), policies, values)

    def test_a_cache_is_one_option_if_its_image_knows_that(self):
        old = ["durability=none", "maxmemory=768mb"]
        for values, flags in (("", ["cache=768mb"]), (",options.maxmemory=75%", ["cache=75%"]),
                              (",options.maxmemory-policy=noeviction", ["cache=768mb"]),
                              (",image=gofish:0.3.0", old), (",cachePolicy=null", old), (",copies=3", old[1:]),
                              (",options.maxmemory=null", old[:1]), (",options.maxmemory=0", [old[0], "maxmemory=0"])):
            text = self.render(CHART, "spread=true" + values)
            self.assertEqual(re.findall(r"- --((?:cache|durability|maxmemory)=.*)", text), flags, values)

    def test_a_database_forms_only_by_the_job_of_its_installation(self):
        for values, waits, has_job in (("", True, True), ("spread=true,copies=3", True, True),
                                       ("image=gofish:mine,tls.secretName=t,tls.verifyClients=true", True, True),
                                       ("form=never", True, False), ("form=auto", False, False),
                                       ("spread=true", False, False), ("image=gofish:0.3.0", False, False)):
            text = self.render(CHART, values)
            self.assertEqual(("GOFISH_CLUSTER_AUTO_FORM" in text, "kind: Job" in text), (waits, has_job), values)
        text = output("helm", "template", "shop", self.charts_of("aec233b9")[1], "--kube-version", "1.30.0",
                      "--is-upgrade", "--set", "image=gofish:0.4.0")
        self.assertIn("GOFISH_CLUSTER_AUTO_FORM", text)
        self.assertNotIn("kind: Job", text)

    def test_the_job_succeeds_only_if_the_database_forms(self):
        script = re.search(r"(?s)kind: Job.*?- \|\n(.*?)- form\n", self.render(CHART))[1]
        folder = self.folder()
        tool = folder / "gofish-cluster"
        tool.touch(0o700)
        # The first status is 2, as from an old release or for a certificate that cannot be read.
        for action, later, status in ("status", 3, 0), ("form", 3, 3), ("form", 0, 0):
            tool.write_text(f"""#!/bin/sh
                [ $1 != --help ] || exec echo '  {action} '
                mkdir {folder}/{action}{later} && exit 2 || exit {later}""")
            done = subprocess.run(["sh", "-c", f"PATH={folder}:$PATH\n{script}"], capture_output=True, timeout=100, check=False)
            self.assertEqual(done.returncode, status)

    def test_values_on_disk_get_a_volume_that_an_upgrade_can_add(self):
        pods, claims = self.render(CHART, "cold.size=10Gi,cold.className=ssd").split("volumeClaimTemplates:")
        for part in "--cold-size=9216mb", "--cold-dir=/cold", "mountPath: /cold", "ClassName: ssd", "storage: 10Gi":
            self.assertIn(part, pods)
        self.assertTrue(self.render(CHART).endswith(claims))
        self.assertIn("emptyDir: {sizeLimit: 1Ti}", self.render(CHART, "cold.size=1Ti,cold.emptyDir=true"))
        for wrong in "10", "10gb", "1.5Ti", "1Gi,image=gofish:0.2.0":
            with self.assertRaises(subprocess.CalledProcessError) as failure:
                self.render(CHART, "cold.size=" + wrong)
            self.assertRegex(failure.exception.stderr, "cold.size (must|needs)")

    def test_backup_and_restore_get_the_token_of_the_service_account(self):
        text = self.render(CHART, "backup.to=s3://a,restore.from=s3://b,backup.roleArn=r,backup.env.AWS_REGION=x")
        self.assertIn("kind: ServiceAccount\nmetadata:\n  name: shop-backup", text)
        for part in ("serviceAccountName: shop-backup", "AWS_ROLE_ARN", "AWS_REGION", "value: /identity/token",
                     "mountPath: /identity", "serviceAccountToken: {path: token"):
            self.assertEqual(text.count(part), 2, part)

    def test_a_copy_does_not_inherit_the_place_of_the_backups(self):
        values = "backup.to=s3://a,backup.roleArn=r,options.cluster-"
        with self.assertRaises(subprocess.CalledProcessError) as failure:
            self.render(CHART, values + "copied-from=17")
        self.assertIn("backup.ofCopy", failure.exception.stderr)
        for rest in "copied-from=17,backup.ofCopy=true", "moved-from=17":
            self.assertIn("kind: CronJob", self.render(CHART, values + rest))

    def test_a_live_restore_is_a_job_beside_the_usual_pods(self):
        values = "spread=true,copies=3,replicas=9,clusterSecret=s,password=p,backup.archive=true,backup.secretName=s3"
        text = self.render(CHART, values + ",restore.from=s3://b,restore.live=true,restore.time=1700000000")
        pods, job = text.rsplit("kind: Job", 1)
        self.assertTrue(pods.startswith(self.render(CHART, values)))
        for part in ('[gofish-backup, restore, "s3://b"]', '"--time","1700000000","--without-settings"]',
                     "restartPolicy: Never", "mountPath: /tmp"):
            self.assertIn(part, job)


if __name__ == "__main__":
    unittest.main()
