"""Records synced folders, a vault, DAV, write rules and a dated pin.

Ana has `home` and `office`, and `store` hosts her.
"""

import base64
import hashlib
import http.client
import json
import random
from urllib.parse import urlsplit

from pods import add_host, link, pack, settle, wait_for

PORTS = {"store": 24631, "home": 24632, "office": 24633}
FOLDERS = {"Papers": (), "Vault": ("--notes",), "Album": ("--space", "Family")}
CARD = "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:c1\r\nFN:Zoë Test\r\nN:Test;Zoë;;;\r\nX-KEPT:yes\r\nEND:VCARD\r\n"
RULES = {"posts": {"author": "uid", "create": ["writers"], "update": ["author"], "delete": ["owners"]}}


def tree(folder):
    return {str(file.relative_to(folder)): hashlib.sha256(file.read_bytes()).hexdigest()
            for file in sorted(folder.rglob("*")) if ".rhizome" not in file.parts and file.is_file()}


def disk(pod):
    return pod.folder.parent / f"{pod.name}-disk"


def save(pod, name, content):
    (disk(pod) / name).parent.mkdir(parents=True, exist_ok=True)
    (disk(pod) / name).write_bytes(content)


def join(pod):
    for name, flags in FOLDERS.items():
        (disk(pod) / name).mkdir(parents=True, exist_ok=True)
        pod.run("folder", "add", disk(pod) / name, *flags)
    pod.run("folder", "wait")


def put_card(pod, login):
    connection = http.client.HTTPConnection(urlsplit(pod.ask("app.list")["address"]).netloc)
    connection.request("PUT", login["path"], CARD.encode(), {"authorization": login["header"], "content-type": "text/vcard"})
    assert connection.getresponse().status == 201


def rules(pod):
    return pod.json("space", "rules", "Family", "--app", "org.example.board")["rules"]


def record(out, pods):
    store, home = pods.start_host("store", PORTS["store"]), pods.init("home", "Ana", PORTS["home"])
    (out / "words.txt").write_text(home.ask("recovery.kit")["words"] + "\n")
    add_host(home, store)
    office = link(home, pods.start("office", PORTS["office"]))
    home.run("space", "create", "Family")
    for name, content in {"Papers/plan.txt": b"first\n", "Papers/gone.txt": b"deleted\n", "Papers/ü/empty": b"",
                          "Papers/large.bin": random.Random(5).randbytes(1_009) * 3_000, "Album/a.jpg": random.Random(6).randbytes(9_000),
                          "Vault/note.md": b"---\r\ntags: [a]\r\n---\r\nSee [[other]]\r\n"}.items():
        save(home, name, content)
    join(home)
    first = home.json("folder", "history", "Papers/plan.txt")["entries"][0]["version"]
    home.run("pin", "add", "disk", pods.root / "dated", "--keep", "30")
    wait_for("the folders are listed", lambda: all(name in office.run("folder", "list").stdout for name in FOLDERS))
    join(office)
    save(home, "Papers/plan.txt", b"second\n")
    (disk(home) / "Papers/gone.txt").unlink()
    home.run("folder", "wait")
    (pods.root / "rules.json").write_text(json.dumps(RULES))
    wait_for("rules", lambda: not home.run("space", "rules", "Family", "--app", "org.example.board", "--set", pods.root / "rules.json", check=False).returncode)
    grant = home.json("dav", "add", "phone", "--contacts")
    login = {"path": urlsplit(grant["contacts_url"]).path.rstrip("/") + "/c1.vcf",
             "header": "Basic " + base64.b64encode(f"{grant['username']}:{grant['password']}".encode()).decode()}
    put_card(home, login)
    wait_for("the disks agree", lambda: tree(disk(home)) == tree(disk(office)))
    settle(home, office)
    home.run("pin", "sync")
    expected = {"root": str(pods.root), "ports": PORTS, "tree": tree(disk(home)), "first": first, "login": login, "rules": rules(home)}
    pods.stop()
    save(office, "Papers/unscanned.txt", b"saved while the pod was off\n")
    (out / "expected.json").write_text(json.dumps(expected, indent=1) + "\n")
    pack(out, *pods.all, also=[disk(home), disk(office), pods.root / "dated"])
