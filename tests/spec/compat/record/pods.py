"""Real pods on loopback, for scripts. The program is $RHIZOME; standard library only.

    with Pods() as pods:                      # a temporary folder; stops its pods at the end
        host = pods.start_host()
        laptop = pods.init("laptop")
        add_host(laptop, host)
        phone = link(laptop, pods.start("phone"))
        laptop.json("data", "set", "notes/1", '{"title":"hi"}')
        settle(laptop, phone)
"""

import http.client
import json
import os
import re
import shutil
import socket
import subprocess
import tarfile
import tempfile
import time
from pathlib import Path


class Failed(Exception):
    """A command, a request or a wait did not succeed."""


def program():
    found = shutil.which(os.environ.get("RHIZOME", ""))
    if not found:
        raise Failed("set RHIZOME to the rhizome program")
    return os.path.abspath(found)


def free_port():
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


def wait_for(what, condition, seconds=20):
    deadline = time.monotonic() + seconds
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise Failed(f"not within {seconds} s: {what}")
        time.sleep(0.05)
    return result


class Pod:
    """One data folder and the process that serves it."""

    def __init__(self, folder, port=None, host=False, timeout=60):
        self.folder = Path(folder).resolve()
        self.name = self.folder.name
        self.address = f"127.0.0.1:{port or free_port()}"
        self.timeout = timeout
        self.process = None
        # In the environment, so that a pod which a command starts on demand keeps to loopback too.
        self.env = {key: value for key, value in os.environ.items() if not key.startswith("RHIZOME_")}
        self.env.update(RHIZOME_LAN="false", RHIZOME_LISTEN=self.address, RHIZOME_ADVERTISE=self.address,
                        RHIZOME_HOST=str(host).lower(), XDG_CONFIG_HOME=str(self.folder.parent), NO_COLOR="1")

    def command(self, *arguments):
        return [program(), "--dir", str(self.folder), *map(str, arguments)]

    def start(self, **env):
        """Runs the pod; what it prints goes to NAME.log beside its folder."""
        log = self.folder.parent / f"{self.name}.log"
        with log.open("a") as output:
            self.process = subprocess.Popen(self.command("run"), env={**self.env, **env},
                                            stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        wait_for(f"{self.name} starts", lambda: self.process.poll() is not None or self.answers(), self.timeout)
        if self.process.poll() is not None:
            raise Failed(f"{self.name} did not start: {log.read_text()[-400:]}")
        return self

    def stop(self):
        if self.process:
            self.process.terminate()
            try:
                self.process.wait(5)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
            self.process = None
        if self.answers():  # a command started one on demand
            self.run("stop", check=False)

    def run(self, *arguments, stdin="", check=True):
        done = subprocess.run(self.command(*arguments), env=self.env, input=stdin,
                              capture_output=True, encoding="utf-8", timeout=self.timeout)
        if check and done.returncode:
            raise Failed(f"{self.name}: {' '.join(map(str, arguments))}: exit {done.returncode}: "
                         f"{(done.stderr + done.stdout)[-600:]}")
        return done

    def json(self, *arguments, stdin=""):
        """The `data` of a command's last line under --json."""
        return json.loads(self.run("--json", *arguments, stdin=stdin).stdout.strip().split("\n")[-1])["data"]

    def stream(self, method, **request):
        """Yields the lines that the local API answers (docs/format/local-api.md)."""
        path = str(self.folder / "run/rhizome.sock")
        connection = http.client.HTTPConnection("localhost")
        with socket.socket(socket.AF_UNIX) as connection.sock:
            connection.sock.settimeout(self.timeout)
            connection.sock.connect(path)
            connection.request("POST", f"/v1/{method}", json.dumps(request), {"content-type": "application/json"})
            for line in map(json.loads, connection.getresponse()):
                if line.get("error"):
                    raise Failed(f"{self.name}: {method}: {line['error']}")
                yield line

    def ask(self, method, **request):
        return list(self.stream(method, **request))[-1]["data"]

    def answers(self):
        try:
            return bool(self.ask("pod.ping"))
        except (OSError, Failed):
            return False

    def export(self):
        return self.run("data", "export").stdout


class Pods:
    """Pods under one folder: a temporary one, or `root`, which stays."""

    def __init__(self, root=None, timeout=60):
        self.temporary = root is None
        self.root = Path(root or tempfile.mkdtemp(prefix="rz-")).resolve()
        self.root.mkdir(parents=True, exist_ok=True)
        self.timeout = timeout
        self.all = []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()
        if self.temporary:
            shutil.rmtree(self.root)

    def start(self, name, port=None, host=False):
        self.all.append(Pod(self.root / name, port, host, self.timeout))
        return self.all[-1].start()

    def start_host(self, name="host", port=None):
        return self.start(name, port, host=True)

    def init(self, name, person="Ana", port=None):
        pod = self.start(name, port)
        pod.json("init", "--name", person, "--device-name", name, "--kind", "laptop")
        return pod

    def stop(self):
        for pod in reversed(self.all):
            pod.stop()


def add_host(device, host, quota="1GiB"):
    invitation = host.run("admin", "invite", "create", "--quota", quota).stdout
    return device.json("peer", "add", re.search(r"rhizome-peer://[^\s']+", invitation)[0])


def link(old, new, kind="laptop"):
    """Lets the running pod `new` join the identity of `old`."""
    def event(lines, name):
        return next(line for line in lines if line["event"] == name)

    offer = old.stream("device.link")
    code = event(offer, "code")["words"]
    joining = new.stream("device.join", code=code, name=new.name, kind=kind, at=[old.address])
    digits = event(joining, "digits")["digits"]
    old.ask("device.link.confirm", session=event(offer, "asking")["session"], digits=digits)
    event(offer, "done")
    event(joining, "done")
    return new


def settle(*devices, seconds=20):
    """Waits until all changes are confirmed and the devices show the same documents."""
    def settled():
        orders = [device.ask("status")["order"] for device in devices]
        return (all(order["committed_all"] for order in orders)
                and len({(order["generation"], order["applied"]) for order in orders}) == 1
                and len({device.export() for device in devices}) == 1)

    wait_for("devices agree", settled, seconds)


def pack(out, *pods, also=()):
    """Archives the folders of stopped pods and the paths `also`, without logs, sockets and owners."""
    def entry_of(entry):
        if Path(entry.name).name == "run" or (".log" in Path(entry.name).suffixes and entry.name.count("/") == 1):
            return None
        return entry.replace(uid=0, gid=0, uname="", gname="", deep=False)

    with tarfile.open(out / "folders.tar.gz", "w:gz") as archive:
        for path in (*(pod.folder for pod in pods), *also):
            archive.add(path, path.name, filter=entry_of)
