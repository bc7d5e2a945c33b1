"""Records a space, lenses, a reducer, a site, a pin and backups.

Ana has `desk` and `travel`, Ben has `ben`, and `cloud` hosts Ana.
"""

import hashlib
import json
import random
import tempfile
from pathlib import Path

from household import attachments, pick, tenants
from pods import add_host, link, pack, settle, wait_for

PORTS = {"cloud": 24621, "desk": 24622, "travel": 24623, "ben": 24624}
WEB = "127.0.0.1:24621"
REDUCER = Path(__file__).resolve().parents[4] / "examples/total/total.wasm"
TODO = {"app": "org.example.todo", "revision": 1, "collections": {"todos": {"text": "text!", "done": "bool", "note": "text"}}}
KANBAN = {"app": "org.example.kanban", "revision": 1, "collections": {"cards": {"title": "text!", "status": "text", "votes": "int"}}}
LENS = {"to": TODO, "ops": [{"rename": ["cards", "todos"]}, {"in": "todos", "move": ["title", "text"]},
                            {"in": "todos", "move": ["status", "done"]},
                            {"in": "todos", "map": "done", "values": [["open", False], ["closed", True]]},
                            {"in": "todos", "add": "votes", "default": 0}]}
SITE = "<h1>Version 2</h1>\n"


def in_space(pod, space="Trip"):
    return pod.run("data", "export", "--space", space).stdout


def through_lens(pod):
    schema = next(it for it in pod.ask("schema.list")["schemas"] if it["app"] == KANBAN["app"])
    return pick(pod.ask("data.query", app=KANBAN["app"], schema=schema["id"], collection="cards")["documents"], "path", "fields")


def cloned(pod):
    with tempfile.TemporaryDirectory() as folder:
        pod.run("site", "clone", "blog", f"{folder}/first", "--at", "1")
        return sorted(hashlib.sha256(file.read_bytes()).hexdigest() for file in Path(folder).rglob("*") if file.is_file())


VIEWS = {
    "attachments": attachments,
    "schemas": lambda pod: sorted([it["app"], it["id"], it["cid"]] for it in pod.ask("schema.list")["schemas"]),
    "lens": through_lens,
    "reducer": lambda pod: pod.ask("reducer.get", app="org.example.trip", name="total")["states"],
    "imports": lambda pod: pick(pod.ask("import.list")["batches"], "id", "kind", "imported", "finished"),
    "bindings": lambda pod: pick(pod.ask("space.bindings")["bindings"], "space", "app", "path"),
    "spaces": lambda pod: [[it["id"], it["name"], it["state"], it["role"], pick(it["members"], "id", "name", "role")]
                           for it in pod.ask("space.list")["spaces"]],
    "space documents": in_space,
    "space attachments": lambda pod: attachments(pod, "--space", "Trip"),
    "proposals": lambda pod: sorted([it["id"], it["title"], it["author"], it["status"]]
                                    for it in pod.ask("proposal.list", space="Trip", all=True)["proposals"]),
    "bound document": lambda pod: pod.ask("data.get", path="packing/list")["document"]["fields"],
    "pruned history": lambda pod: len(pod.json("data", "history", "diary/1")["entries"]),
    "grants": lambda pod: pick(pod.ask("app.list")["apps"], "id", "app", "write", "spaces"),
    "pins": lambda pod: pick(pod.ask("pin.list")["pins"], "name", "address", "interval_ms"),
    "schedule": lambda pod: pick([pod.ask("backup.list")["schedule"]], "folder", "interval_ms", "keep"),
}
OF_IDENTITY = ("attachments", "schemas", "lens", "reducer", "imports", "bindings")
OF_SPACE = ("spaces", "space documents", "space attachments", "proposals")
SHOWN = {"desk": tuple(VIEWS), "travel": OF_IDENTITY + OF_SPACE, "ben": OF_SPACE}
HOST_VIEWS = {
    "tenants": tenants,
    "sites": lambda host: pick(host.ask("admin.site.list")["sites"], "name", "key", "root", "version"),
    "invitations": lambda host: pick(host.ask("admin.invite.list")["invitations"], "id", "label"),
}


def vault(folder, name, seed):
    folder.mkdir()
    (folder / f"{name}.md").write_text(f"---\ntags: [test]\n---\n# {name}\n![]({name}.png)\n")
    (folder / f"{name}.png").write_bytes(random.Random(seed).randbytes(6_000))
    return folder


def space_settles(*pods):
    wait_for("the space agrees", lambda: len({pod.run("data", "export", "--space", "Trip", check=False).stdout for pod in pods}) == 1)
    for pod in pods:
        pod.run("data", "settle", "--space", "Trip")


def record(out, pods):
    root = pods.root
    cloud, desk = pods.start_host("cloud", PORTS["cloud"]), pods.init("desk", "Ana", PORTS["desk"])
    cloud.stop()
    cloud.start(RHIZOME_BROWSERS=WEB)
    (out / "words.txt").write_text(desk.ask("recovery.kit")["words"] + "\n")
    add_host(desk, cloud)
    cloud.run("admin", "invite", "create", "--for", "Unused", "--quota", "5GiB", "--expires", "3650d")
    travel, ben = link(desk, pods.start("travel", PORTS["travel"])), pods.init("ben", "Ben", PORTS["ben"])

    for version in (1, 2, 3):
        desk.run("data", "set", "diary/1", f"version={version}")
    desk.run("import", "markdown", vault(root / "vault", "kept", 2), "--yes")
    desk.run("import", "undo", desk.json("import", "markdown", vault(root / "other", "dropped", 3), "--yes")["batch"], "--yes")
    desk.ask("schema.add", schema=TODO)
    kanban = desk.ask("schema.add", schema=KANBAN, lenses=[LENS])["id"]
    desk.run("data", "set", "todos/milk", "text=Milk", "done=false", "note=Oat", "--app", TODO["app"])
    desk.ask("data.set", app=KANBAN["app"], schema=kanban, path="cards/bread", fields={"title": "Bread", "status": "closed", "votes": 2})
    desk.run("reducer", "add", REDUCER, "--from", "org.example.trip/costs")
    desk.run("reducer", "emit", "org.example.trip/costs", "paid", "cents=1200")
    settle(desk, travel)
    desk.run("reducer", "compact", "total", "--yes")
    desk.run("reducer", "emit", "org.example.trip/costs", "paid", "cents=34")
    settle(desk, travel)
    desk.run("snapshot", "create")
    wait_for("pruning", lambda: desk.run("snapshot", "prune", "--forget-history", "--yes", check=False).returncode == 0)
    desk.run("data", "set", "diary/1", "version=4")

    desk.run("space", "create", "Trip")
    desk.run("data", "set", "plans/rome", "by=plane", "days=3", "--space", "Trip")
    desk.run("import", "markdown", vault(root / "shared", "ticket", 4), "--space", "Trip", "--yes")
    desk.run("data", "set", "packing/list", "tent=true")
    desk.run("space", "bind", "Trip", "packing")
    cleo = pods.init("cleo", "Cleo")
    for pod in (ben, cleo):
        pod.run("space", "join", desk.json("space", "invite", "Trip")["link"])
        pod.run("data", "set", f"plans/{pod.name}", "joined=true", "--space", "Trip", "--wait", "confirmed")
    cleo.stop()
    desk.run("space", "remove", "Trip", "Cleo")
    space_settles(desk, travel, ben)
    ben.run("data", "update", "packing/list", "stove=true", "--space", "Trip")
    proposals = {title: ben.ask("proposal.create", space="Trip", title=title, ops=[{"op": "update", "path": "plans/rome", "fields": fields}])["id"]
                 for title, fields in (("Longer", {"days": 5}), ("By train", {"by": "train"}))}
    space_settles(desk, travel, ben)
    wait_for("proposals", lambda: len(VIEWS["proposals"](desk)) == 2)
    desk.ask("proposal.accept", space="Trip", id=proposals["Longer"])
    token = desk.ask("app.grant", app=TODO["app"], write=["todos"], spaces=["Trip"])["token"]
    (root / "blog").mkdir()
    for page in ("<h1>Version 1</h1>\n", SITE):
        (root / "blog/index.html").write_text(page)
        desk.run("site", "publish", root / "blog", "--yes")
    space_settles(desk, travel, ben)
    settle(desk, travel)

    desk.run("backup", "create", root / "backup.car")
    desk.run("backup", "schedule", root / "scheduled", "--every", "7d", "--keep", "3")
    desk.run("pin", "add", "disk", root / "pin", "--every", "7d")
    space_settles(desk, travel, ben)
    settle(desk, travel)
    cloud.run("admin", "backup", "create", "--to", root / "host-backup")
    (out / "export-desk.jsonl").write_text(desk.export(), "utf-8")
    expected = {"web": WEB, "ports": PORTS, "token": token, "open proposal": proposals["By train"], "site version 1": cloned(desk),
                "cloud": {name: view(cloud) for name, view in HOST_VIEWS.items()}}
    for pod in (desk, travel, ben):
        expected[pod.name] = {name: VIEWS[name](pod) for name in SHOWN[pod.name]}
    pods.stop()
    ben.start().run("data", "set", "plans/unsent", "only=on Ben's computer", "--space", "Trip")
    expected["ben"]["space documents"] = in_space(ben)
    ben.stop()
    (out / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
    pack(out, cloud, desk, travel, ben, also=[root / name for name in ("backup.car", "backup.car.spaces", "pin", "host-backup")])
