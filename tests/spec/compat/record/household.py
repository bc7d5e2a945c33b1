"""Records a laptop, a phone and a host with every value type, a conflict and a removed device."""

import hashlib
import json
import random
import tempfile
from pathlib import Path

from pods import add_host, link, pack, settle

PORTS = {"host": 24611, "laptop": 24612, "phone": 24613, "tablet": 24614}  # below those that Linux hands out
VALUES = {
    "null": None, "yes": True, "no": False, "least": -2**63, "greatest": 2**63 - 1, "double": 1.5, "whole double": 2.0,
    "odd doubles": [{"$double": name} for name in ("NaN", "Infinity", "-Infinity", "-0")],
    "text": "Grüße 世界 🌱\n\"\\", "empty": {"text": "", "list": [], "map": {}}, "list": [1, "two", {"three": [3]}],
    "time": {"$timestamp": "2026-12-24T18:00:00.123456Z"}, "bytes": {"$bytes": "AP8QaGk="},
    "reference": {"$reference": "history/1"}, "place": {"$geo": [52.5, 13.4]}, "vector": {"$vector": [1.0, 2.5]},
    "dollar": {"$map": {"$eur": 5}},
}


def pick(rows, *keys):
    return [{key: row.get(key) for key in keys} for row in rows]


def attachments(pod, *flags):
    with tempfile.TemporaryDirectory() as folder:
        pod.run("data", "files", "--to", folder, *flags)
        return sorted(hashlib.sha256(file.read_bytes()).hexdigest() for file in Path(folder).rglob("*") if file.is_file())


# What a device shows besides its export.
VIEWS = {
    "attachments": attachments,
    "conflicts": lambda pod: [[document["path"], pick(document["lost"], "field", "value", "device")]
                              for document in pod.json("conflict", "list")["documents"]],
    "text": lambda pod: pick([pod.ask("text.read", path="shared/1", field="body")], "text", "marks"),
    "history": lambda pod: pick(pod.json("data", "history", "history/1")["entries"], "event", "device", "at_ms"),
    "devices": lambda pod: sorted([device["name"], device["id"]] for device in pod.json("device", "list")["devices"]),
    "checkpoints": lambda pod: pick(pod.json("snapshot", "list")["snapshots"], "id", "documents"),
}


def tenants(host):
    return pick(host.json("admin", "tenant", "list")["tenants"], "id", "quota_bytes")


def edit(pod, kind, field, **request):
    version = pod.ask(f"{kind}.read", path="shared/1", field=field)["version"]
    pod.ask(f"{kind}.edit", path="shared/1", field=field, version=version, **request)


def write_apart(pod, at):
    pod.run("data", "update", "conflict/1", f"title={pod.name}", "--increment", "count=1", "--union", f"tags={pod.name}")
    edit(pod, "text", "body", changes=[{"at": at, "delete": 0, "insert": f"[{pod.name}]"}])
    edit(pod, "list", "items", changes=[{"at": 1, "delete": 0, "insert": [pod.name]}])


def record(out, pods):
    host, laptop = pods.start_host(port=PORTS["host"]), pods.init("laptop", "Test", PORTS["laptop"])
    kit = laptop.ask("recovery.kit")
    (out / "words.txt").write_text(kit["words"] + "\n")
    laptop.ask("recovery.confirm", answers=[{"position": at, "word": kit["words"].split()[at - 1]} for at in kit["check_positions"]])
    add_host(laptop, host)
    phone, tablet = (link(laptop, pods.start(name, PORTS[name]), "phone") for name in ("phone", "tablet"))

    laptop.ask("data.set", path="values/all", fields=VALUES)
    laptop.run("data", "set", "values/all/below/ü", "nested=true")
    phone.run("data", "set", "todos/1", "text=milk", "--app", "org.example.todo")
    tablet.run("data", "set", "values/tablet", "by=a device that is removed later")
    for version in (1, 2, 3):
        laptop.run("data", "set", "history/1", f"version={version}")
    laptop.run("data", "set", "history/deleted", "gone=true")
    laptop.run("data", "delete", "history/deleted")
    laptop.run("data", "set", "conflict/1", "title=first", "count=0")
    laptop.run("data", "set", "shared/1", "title=shared")
    edit(laptop, "text", "body", changes=[{"at": 0, "delete": 0, "insert": "oat milk"}])
    edit(laptop, "text", "body", marks=[{"at": 0, "length": 3, "name": "bold", "value": True}])
    edit(laptop, "list", "items", changes=[{"at": 0, "delete": 0, "insert": ["food", 7]}])
    vault = pods.root / "vault"
    vault.mkdir()
    (vault / "note.md").write_text("---\ntags: [test]\n---\n# A note\n![](picture.png)\n")
    (vault / "picture.png").write_bytes(random.Random(1).randbytes(20_000))
    scratch = pods.init("scratch")  # an import records its absolute path, so another identity does it
    scratch.run("import", "markdown", vault)
    scratch.run("export", pods.root / "exported", "--collection", "notes")
    laptop.run("data", "import", pods.root / "exported/documents.jsonl")
    settle(laptop, phone, tablet)
    tablet.stop()
    laptop.run("device", "lost", "tablet", "--confirm", "tablet")
    settle(laptop, phone)

    pods.stop()
    write_apart(laptop.start(), 0)
    laptop.stop()
    write_apart(phone.start(), 8)
    host.start()
    settle(laptop.start(), phone, seconds=60)
    laptop.run("snapshot", "create")
    laptop.run("snapshot", "export", out / "backup.car")
    (out / "export-backup.jsonl").write_text(laptop.export(), "utf-8")
    laptop.run("data", "set", "history/1", "version=4", "after=the checkpoint")
    settle(laptop, phone)

    expected = {"ports": PORTS, "tenants": tenants(host)}
    host.stop()
    for pod in (laptop, phone):
        if pod is phone:
            pod.run("data", "set", "values/unsent", "only=on the phone")
        expected[pod.name] = {name: view(pod) for name, view in VIEWS.items()}
        (out / f"export-{pod.name}.jsonl").write_text(pod.export(), "utf-8")
        pod.stop()
    (out / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
    pack(out, laptop, phone, host)
