"""Records a host of two people with handles, a space and a site, on local disk or in a bucket."""

import json
import os
import subprocess

from features import HOST_VIEWS, SITE, VIEWS, vault
from pods import add_host, pack, settle, wait_for

USER, PASSWORD, MINIO = "test", "testtest", "127.0.0.1:24630"
CONTACTS = {
    "handle": lambda pod: pod.json("space", "handle"),
    "friends": lambda pod: pod.json("space", "friend")["friends"],
    "inbox": lambda pod: pod.json("space", "inbox")["items"],
}


def record(out, pods, port, while_stopped=lambda host: None):
    """Ana joins before the host restarts, and Ben after."""
    ports, web = {"host": port, "ana": port + 1, "ben": port + 2}, f"127.0.0.1:{port}"
    host = pods.start_host(port=port)
    host.stop()
    host.env["RHIZOME_BROWSERS"] = web
    ana, ben = (pods.init(name, name.title(), ports[name]) for name in ("ana", "ben"))
    (out / "words.txt").write_text(ana.ask("recovery.kit")["words"] + "\n")
    add_host(ana, host.start())
    hers = ana.json("space", "handle", "ana")["handle"]
    ana.run("data", "set", "notes/early", "n=1", "--wait", "confirmed")
    host.stop()
    while_stopped(host)
    add_host(ben, host.start())
    his = ben.json("space", "handle", "ben")["handle"]
    host.run("admin", "invite", "create", "--for", "Unused", "--expires", "3650d")

    scratch = pods.init("scratch")  # an import records its absolute path, so another identity does it
    scratch.run("import", "markdown", vault(pods.root / "vault", "ticket", 5))
    scratch.run("export", pods.root / "exported", "--collection", "notes")
    ana.run("space", "create", "Trip")
    for flags in ((), ("--space", "Trip")):
        ana.run("data", "import", pods.root / "exported/documents.jsonl", *flags)
    ana.run("space", "friend", his)
    ben.run("space", "friend", hers)
    ben.run("data", "set", "posts/1", "text=hello", "--space", hers, "--wait", "confirmed")
    wait_for("the post arrives", lambda: ana.run("data", "get", "posts/1", "--space", his, check=False).returncode == 0)
    ana.run("space", "invite", "Trip", "--to", his)
    (pods.root / "blog").mkdir()
    (pods.root / "blog/index.html").write_text(SITE)
    ana.run("site", "publish", pods.root / "blog", "--yes")
    ana.run("data", "settle", "--space", "Trip")
    settle(ana)
    settle(ben)

    expected = {"web": web, "ports": ports, "host": {name: view(host) for name, view in HOST_VIEWS.items()}}
    for pod in (ana, ben):
        expected[pod.name] = {name: view(pod) for name, view in CONTACTS.items()}
    expected["ana"].update({name: VIEWS[name](ana) for name in ("attachments", "space documents", "space attachments")})
    (out / "export-ana.jsonl").write_text(ana.export(), "utf-8")
    (out / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
    pods.stop()
    return host, ana, ben


def on_disk(out, pods):
    pack(out, *record(out, pods, 24625))


def in_bucket(out, pods):
    """Saves one file per object, which does not depend on MinIO's own format."""
    def migrate(host):
        host.env.update(AWS_ACCESS_KEY_ID=USER, AWS_SECRET_ACCESS_KEY=PASSWORD)
        host.run("admin", "storage", "migrate", "s3://rhizome", "--endpoint", f"http://{MINIO}", "--yes")

    def curl(path, *flags):
        return subprocess.run(["curl", "--silent", "--fail", "--noproxy", "*", *flags, f"http://{MINIO}/{path}"])

    bucket, objects = pods.root / "minio/rhizome", pods.root / "objects"
    bucket.mkdir(parents=True)
    env = {**os.environ, "MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": PASSWORD,
           "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CI_CD": "on"}
    minio = subprocess.Popen(["minio", "server", "--quiet", "--address", MINIO, "-S", "certs", "minio"], cwd=pods.root, env=env)
    try:
        wait_for("MinIO starts", lambda: curl("minio/health/cluster").returncode == 0, 120)
        stopped = record(out, pods, 24631, migrate)
        for key in (file.parent.relative_to(bucket) for file in bucket.rglob("xl.meta")):
            curl(f"rhizome/{key}", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", f"{USER}:{PASSWORD}",
                 "--create-dirs", "--output", objects / key).check_returncode()
    finally:
        minio.kill()
        minio.wait()
    pack(out, *stopped, also=[objects])
