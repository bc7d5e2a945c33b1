"""Records the stored data of the release in $RHIZOME.  Usage: data.py OUT_DIR

Recordings that exist in OUT_DIR are never replaced.
"""

import json
import shutil
import sys
from pathlib import Path

sys.dont_write_bytecode = True
import features
import files
import hosted
import household
from pods import Pods, add_host, link, pack, settle, wait_for


def finish(out, pods, device, also=(), **expected):
    """Saves the export of `device`, the expected values and all folders."""
    (out / f"export-{device.name}.jsonl").write_text(device.export(), "utf-8")
    (out / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
    pods.stop()
    pack(out, *pods.all, also=also)


def pruned(out, pods):
    ports = {"host": 24615, "laptop": 24616}
    host, laptop = pods.start_host(port=ports["host"]), pods.init("laptop", "Test", ports["laptop"])
    add_host(laptop, host)
    for version in range(20):
        laptop.ask("data.set", path="history/1", fields={"version": version})
    laptop.ask("data.set", path="shared/1", fields={"only": "in the checkpoint"})
    laptop.ask("text.edit", path="shared/1", field="body", text="oat milk")
    settle(laptop)
    laptop.ask("snapshot.create")
    laptop.run("data", "settle", "--level", "pinned")
    wait_for("history is pruned", lambda: not laptop.ask("snapshot.prune").get("needed"))
    laptop.run("data", "update", "history/1", "after=pruning")
    settle(laptop)
    history = household.VIEWS["history"](laptop)
    assert len(history) < 20, history
    finish(out, pods, laptop, ports=ports, laptop={"history": history})


def voters(out, pods):
    ports = {"host": 24617, "laptop": 24618, "desk": 24619}
    host, laptop = pods.start_host(port=ports["host"]), pods.init("laptop", "Test", ports["laptop"])
    desk = link(laptop, pods.start("desk", ports["desk"]), "desktop")
    add_host(laptop, host)
    wait_for("three voters", lambda: len(laptop.ask("status")["order"]["voters"]) == 3, 60)
    for pod in (laptop, desk):
        pod.ask("data.set", path=f"notes/{pod.name}", fields={"by": pod.name}, wait="committed")
    settle(laptop, desk)
    finish(out, pods, laptop, ports=ports)


def apps(out, pods):
    laptop, app = pods.init("laptop", "Test"), "org.example.todo"
    for path in ("todos/1", "private/1"):
        laptop.ask("data.set", app=app, path=path, fields={"text": "milk"})
    grants = {
        "reader": laptop.ask("app.grant", app=app, read=["todos"], days=36500),
        "page": laptop.ask("app.grant", app=app, write=["todos"], origin="http://localhost:5173"),
        "revoked": laptop.ask("app.grant", app="org.example.revoked"),
    }
    laptop.ask("app.revoke", which="org.example.revoked")
    site = pods.root / "site"
    site.mkdir()
    (site / "index.html").write_text("<!doctype html><title>Installed</title>")
    laptop.ask("app.install", name="todo", folder=str(site))
    tokens = {name: grant["token"] for name, grant in grants.items()}
    finish(out, pods, laptop, tokens=tokens, apps=laptop.ask("app.list")["apps"])


def imports(out, pods):
    laptop, vault = pods.init("laptop", "Test"), pods.root / "vault"
    vault.mkdir()
    (vault / "first.md").write_text("---\ntags: [test]\n---\n# First\n![](picture.png)\n")
    (vault / "picture.png").write_bytes(bytes(range(256)))
    (vault / "second.md").write_text("# Second\nSee [[first]].\n")
    laptop.run("import", "markdown", vault)
    (vault / "second.md").write_text("# Second\nChanged.\n")
    (vault / "third.md").write_text("# Third\n")
    last = laptop.json("import", "markdown", vault)["batch"]
    batches = household.pick(laptop.ask("import.list")["batches"],
                             "id", "kind", "at_ms", "imported", "updated", "finished", "undone")
    finish(out, pods, laptop, batches=batches, last=last, laptop={"attachments": household.attachments(laptop)})
    laptop.start().ask("import.undo", batch=last)
    (out / "export-undone.jsonl").write_text(laptop.export(), "utf-8")


def misread(out, pods):
    """Sources that 30379e53 reads incorrectly, each in its own collection, and edits of some."""
    laptop, folder = pods.init("laptop", "Test"), pods.root / "sources"
    cases = Path(__file__).resolve().parents[4] / "trunk/documents/import/tests/spec/cases"
    folder.mkdir()
    for name in ("takeout-contacts", "joined-cards.vcf", "android-label.vcf", "calendar-zone.ics", "two-calendars"):
        (shutil.copy if "." in name else shutil.copytree)(cases / name, folder / name)
    (folder / "invites").mkdir()
    for invite in cases.glob("invite-*.ics"):
        shutil.copy(invite, folder / "invites")
    (folder / "rows.jsonl").write_text('["Kim",12]\n["Lee",12]\n')
    (folder / "form.json").write_text('[{"title":"Address","type":"string","children":[{"title":"Street"}]}]')
    sources = {path.stem: path.name for path in sorted(folder.iterdir())}
    for collection, name in sources.items():
        laptop.run("import", "auto", folder / name, "--collection", collection)
    for collection, name, count in (("one-edit", "takeout-contacts", 1), ("two-edits", "takeout-contacts", 2),
                                    ("edited-label", "android-label.vcf", 1)):
        laptop.run("import", "auto", folder / name, "--collection", collection)
        lines = laptop.run("data", "export", collection).stdout.splitlines()
        for document in [json.loads(line) for line in lines if "Kim" in line][-count:]:
            laptop.ask("data.set", path=document["path"], fields={**document["fields"], "note": "mine"})
    finish(out, pods, laptop, also=[folder], sources=sources)


def main(out):
    out.mkdir(exist_ok=True)
    recorders = {"household": household.record, "pruned": pruned, "voters": voters, "apps": apps, "import": imports,
                 "features": features.record, "handles": hosted.on_disk, "bucket": hosted.in_bucket, "files": files.record}
    if out.name == "30379e53":
        recorders["misread"] = misread
    for name, record in recorders.items():
        if not (out / name).exists():
            with Pods() as pods:
                draft = pods.root / "recording"
                draft.mkdir()
                record(draft, pods)
                shutil.move(draft, out / name)


if __name__ == "__main__":
    sys.exit(main(Path(sys.argv[1]).resolve()) if len(sys.argv) == 2 else __doc__)
