"""rabbitmqadmin: the commands of both versions, refusals, files, and the layouts of its two copies."""

import functools
import json
import pathlib
import shlex
import subprocess
import sys

from harness import case, eq, has, until
from test_http import certificate

TOOL = pathlib.Path(__file__).resolve().parents[2] / "deploy" / "install" / "rabbitmqadmin"
tool_case = functools.partial(case, oracle=False, reason="tests Warren's own tool")


def served_source():
    return TOOL.read_text().replace("SERVED = False", "SERVED = True")


class Admin:
    """Runs the tool in a home folder and a virtual host of its own."""

    def __init__(self, env, node=None):
        self.node = node or env.node
        self.vhost = "/" if node else env.vhost()
        self.home = self.node.folder / env.name("home")
        self.home.mkdir()
        self.tool = TOOL
        self.options = f"-P {self.node.http_port} -V {self.vhost}"

    def __call__(self, line, code=0, stdin=b"", **variables):
        done = subprocess.run([sys.executable, "-S", self.tool, *shlex.split(f"{self.options} {line}")],
                              input=stdin, capture_output=True, timeout=120, cwd=self.home,
                              env={"HOME": str(self.home), **variables})
        eq(done.returncode, code, f"{line}: {done.stderr.decode()}")
        assert not code or done.stderr.startswith(b"*** "), done.stderr
        return (done.stderr if code else done.stdout).decode()

    def stored(self, kind, *fields):
        status, definitions = self.node.http("GET", f"/api/definitions/{self.vhost}")
        eq(status, 200)
        return sorted(([item[field] for field in fields] for item in definitions[kind]), key=str)


@tool_case()
def test_admin_declares_the_queue_type_in_every_spelling(env):
    admin = Admin(env)
    eq(admin("""declare queue name=a queue_type=quorum 'arguments={"x-max-length":5}'"""), "queue declared\n")
    admin("declare queue --name b --type quorum --durable true --auto-delete false")
    admin("queues declare --name=c/ü --type=quorum")
    admin("streams declare --name d --expiration 2D")
    quorum = {"x-queue-type": "quorum"}
    eq(admin.stored("queues", "name", "arguments"),
       [["a", {**quorum, "x-max-length": 5}], ["b", quorum], ["c/ü", quorum],
        ["d", {"x-queue-type": "stream", "x-max-age": "2D"}]])
    eq(admin("--non-interactive streams list --columns name,queue_type").split(), ["d", "stream"])


@tool_case()
def test_admin_refuses_unknown_keys_and_bad_values_before_it_acts(env):
    admin = Admin(env)
    admin("declare queue name=contents")
    for line, reason in (("declare queue name=a queue_typ=quorum", "unknown argument 'queue_typ'"),
                         ("queues declare --name a --kind quorum", "unknown option --kind"),
                         ("declare queue name=a durable=ture", "invalid value for durable"),
                         ("declare queue name=a arguments={x:1}", "not JSON"),
                         ("declare queue name=a quorum", "'quorum' is not KEY=VALUE"),
                         ("delete queue name=contents if_empty=true", "unknown argument 'if_empty'"),
                         ("purge queue name=", "name is empty"),
                         ("queues remove --name contents", "no command 'queues remove'")):
        has(admin(line, code=1), reason)
    eq(admin.stored("queues", "name"), [["contents"]])


@tool_case()
def test_admin_tells_a_new_password_from_that_of_the_login(env):
    admin, first, second = Admin(env), env.name("u"), env.name("u")
    admin(f"declare user name={first} password=-one tags=administrator --user guest --password guest")
    admin(f"-u {first} -p -one users declare --name {second} --password two --tags management")
    admin(f"permissions declare --username {second} --configure a --write b --read c")
    eq(env.http("GET", "/api/whoami", user=second, password="two")[0], 200)
    eq(env.http("GET", f"/api/permissions/{admin.vhost}/{second}")[1]["write"], "b")


@tool_case()
def test_admin_deletes_only_the_binding_with_the_given_key_and_arguments(env):
    admin = Admin(env)
    ends = "--source amq.topic --destination amq.fanout --destination-type exchange --routing-key 'a b.#'"
    marked = ends + """ --arguments '{"n": 1}'"""
    admin(f"bindings declare {ends}")
    admin(f"declare binding {marked}")
    admin(f"bindings delete {marked}")
    has(admin(f"bindings delete {marked}", code=1), "Not found")
    admin(f"bindings delete {marked} --idempotently")
    has(admin(f"--path-prefix /wrong bindings delete {ends} --idempotently", code=1), "Not found")
    eq(admin.stored("bindings", "routing_key", "arguments"), [["a b.#", {}]])


@tool_case()
def test_admin_patches_a_policy_and_keeps_its_other_settings(env):
    admin = Admin(env)
    admin("""policies declare --name p --pattern ^a --priority 3 --apply-to queues \
             --definition '{"max-length": 1}'""")
    admin("""policies patch --name p --definition '{"message-ttl": 2}'""")
    eq(admin.stored("policies", "priority", "apply-to", "definition"),
       [[3, "queues", {"max-length": 1, "message-ttl": 2}]])


@tool_case()
def test_admin_carries_binary_payloads_and_takes_no_message_that_it_cannot_save(env):
    admin, payload = Admin(env), bytes(range(256)) + b"\n"
    admin("declare queue name=q")
    admin("publish routing_key=q", stdin=payload)
    admin("publish message -k q -m second")
    take = "get queue=q ackmode=ack_requeue_false"
    has(admin(f"{take} payload_file=missing/file", code=1), "cannot write")
    has(admin(f"{take} payload_file=file count=2", code=1), "count must be 1")
    admin(f"{take} payload_file=file")
    eq((admin.home / "file").read_bytes(), payload)
    has(admin("get messages --queue q"), "second")
    eq(admin("get queue=q"), "No items\n")


@tool_case()
def test_admin_refuses_empty_definitions_and_reads_those_saved_on_windows(env):
    admin = Admin(env)
    for content in (b"", b"\xef\xbb\xbf \r\n"):
        (admin.home / "definitions").write_bytes(content)
        has(admin("import definitions", code=1), "definitions is empty")
    has(admin("definitions import --stdin", code=1), "is empty")
    queue = {"name": "bücher", "durable": True, "auto_delete": False, "arguments": {}}
    (admin.home / "file").write_text(json.dumps({"queues": [queue]}, ensure_ascii=False), encoding="utf-16")
    admin("definitions import_into_vhost --file file")
    admin("export saved")
    eq(json.loads((admin.home / "saved").read_bytes())["queues"][0]["name"], "bücher")
    eq((admin.home / "saved").stat().st_mode & 0o777, 0o600)


@tool_case()
def test_admin_reads_both_kinds_of_configuration_file_and_the_environment(env):
    admin = Admin(env)
    user = env.user(vhost=admin.vhost, tags=["management"], password='"ä" # %')
    config = admin.home / ".rabbitmqadmin.conf"
    admin.options = f"-P {env.node.http_port}"
    config.write_text(f'\ufeff[default]\r\nusername = {user}\r\n  password = "ä" # %\r\n'
                      f"declare_vhost = {admin.vhost} # note\r\nverbose = False\r\n", encoding="utf-8")
    eq(admin("declare queue name=ini", LC_ALL="C", PYTHONUTF8="0"), "")
    config.write_text(f'[two]\nusername = "{user}"\npassword = "\\"\\u00e4\\" # %" # note\n'
                      f"vhost = '{admin.vhost}'\npath_prefix = '/api'\n")
    admin("-N two queues declare --name toml")
    has(admin("-N two queues list", code=1, RABBITMQADMIN_PASSWORD="wrong"), "Access refused")
    has(admin("-N three queues list", code=1), "no section [three]")
    config.write_text(f"[default]\nvhost = {admin.vhost}\nusernme = {user}\n")
    has(admin("declare queue name=typo", code=1), "unknown key 'usernme'")
    eq(admin.stored("queues", "name"), [["ini"], ["toml"]])


@tool_case(table={"installed": (False, "", '{"n":1}', dict),
                  "served": (True, "No items\n", '{"n": 1}', list)})
def test_admin_keeps_the_released_layout_of_each_copy(env, expected):
    served, empty, nested, overview = expected
    admin = Admin(env)
    if served:
        admin.tool = admin.home / "served"
        admin.tool.write_text(served_source())
    eq(admin("-f tsv list queues"), empty)
    eq(admin("-q -f tsv list queues"), "")
    admin("""declare exchange name=x type=topic 'arguments={"n":1}'""")
    has(admin("list exchanges name arguments arguments.n -ftsv"), f"\nx\t{nested}\t1\n")
    eq(type(json.loads(admin("--format=raw_json show overview"))), overview)


@tool_case()
def test_admin_says_which_object_an_import_lacks(env):
    admin = Admin(env)
    admin.options = f"-P {admin.node.http_port}"
    queue = {"name": "q", "vhost": "absent", "durable": True, "auto_delete": False, "arguments": {}}
    (admin.home / "file").write_text(json.dumps({"queues": [queue]}))
    has(admin("import file", code=1), "absent")


@tool_case(node="own")
def test_admin_verifies_the_certificate_unless_told_otherwise(env):
    node = env.suite.nodes.make(env.name("tls"), plugins=("rabbitmq_management",))
    node.config_path.write_text(f"management.ssl.port = {node.http_port}\nmanagement.path_prefix = /api\n"
                                + certificate(node.folder))
    node.start()
    env.undo(node.stop)
    until(lambda: f"port: {node.http_port}" in node.ctl("listeners", tool="rabbitmq-diagnostics").out)
    admin = Admin(env, node)
    admin.options += " --path-prefix /api -f bash"
    has(admin("-s list vhosts", code=1), "CERTIFICATE_VERIFY_FAILED")
    eq(admin("-sk list vhosts"), "/\n")
    trusting = "--use-tls --tls-ca-cert-file ../cert.pem"
    eq(admin(f"{trusting} list vhosts"), "/\n")
    has(admin(f"{trusting} -H 127.0.0.1 list vhosts", code=1), "mismatch")
    eq(admin(f"{trusting} -H 127.0.0.1 --ssl-disable-hostname-verification list vhosts"), "/\n")


@tool_case()
def test_admin_explains_and_completes_its_commands(env):
    admin = Admin(env)
    has(admin("declare queue --help"), "queue_type")
    has(admin("help config"), "declare_vhost")
    script = admin("--bash-completion") + """
        COMP_WORDS=(rabbitmqadmin queues declare --dur) COMP_CWORD=3; _rabbitmqadmin; echo ${COMPREPLY[*]}"""
    eq(subprocess.check_output(["bash", "-c", script]), b"--durable\n")


@tool_case()
def test_admin_escapes_characters_that_change_the_direction_of_text(env):
    admin = Admin(env)
    env.ch(vhost=admin.vhost).declare("a\u202eb\u200f", durable=True)
    for style in ("table", "tsv", "raw_json"):
        has(admin(f"-f {style} list queues name"), "a\\u202eb\\u200f")
