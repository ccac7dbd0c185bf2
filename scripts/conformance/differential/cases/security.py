"""Logins, credentials and ACLs."""

from probe import case

ANY, TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID = range(1, 6)
MATCH, LITERAL, PREFIXED = 2, 3, 4
ALL, READ, DESCRIBE = 2, 3, 8
ALLOW = 3


def acl(name, **fields):
    entry = {"principal": "User:someone", "host": "*", "operation": READ, "permissionType": ALLOW}
    return {"resourceType": TOPIC, "resourceName": name} | entry | fields


def acl_filter(name, **fields):
    entry = {"principalFilter": "User:someone", "hostFilter": None, "operation": ANY, "permissionType": ANY}
    return {"resourceTypeFilter": ANY, "resourceNameFilter": name} | entry | fields


def credential(name, **fields):
    return {"name": name, "mechanism": 1, "iterations": 4096, "salt": b"salt", "saltedPassword": bytes(32)} | fields


@case("SaslHandshake", "SaslAuthenticate", "CreateAcls", "DescribeAcls", "DeleteAcls")
def switched_off(p):
    requests = {
        "CreateAcls": {"creations": [acl("a")]},
        "DescribeAcls": acl_filter("a"),
        "DeleteAcls": {"filters": [acl_filter("a")]},
    }
    p.check("request", **requests.get(p.api, {}))


@case("SaslHandshake", setup="secure")
def handshake(p):
    for mechanism in ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", ""):
        p.record(f"mechanism {mechanism}", p.connect().ask(p.api, p.version, {"mechanism": mechanism}))
    p.record("skipped", p.connect().ask("Metadata", 1, {}))


@case("SaslAuthenticate", setup="secure")
def login(p):
    for label, mechanism, token in [
        ("right password", "PLAIN", b"\0viewer\0viewer-secret"),
        ("wrong password", "PLAIN", b"\0viewer\0wrong"),
        ("unknown user", "PLAIN", b"\0stranger\0wrong"),
        ("no user", "PLAIN", b"\0\0wrong"),
        ("no password", "PLAIN", b"\0viewer\0"),
        ("for another user", "PLAIN", b"member\0viewer\0viewer-secret"),
        ("malformed", "PLAIN", b"viewer"),
        ("SCRAM, unknown user", "SCRAM-SHA-256", b"n,,n=stranger,r=nonce"),
        ("SCRAM, malformed", "SCRAM-SHA-256", b"viewer"),
    ]:
        connection = p.connect()
        connection.ask("SaslHandshake", 1, {"mechanism": mechanism})
        p.record(label, connection.ask(p.api, p.version, {"authBytes": token}))
        p.record(f"{label}, next request", connection.ask("DeleteGroups", 0, {}))
    p.record("without a handshake", p.connect().ask(p.api, p.version, {}))
    p.record("after the login", p.connect("viewer").ask(p.api, p.version, {}))


@case("CreateAcls", setup="secure")
def creation(p):
    for label, changed in {
        "literal": {},
        "again": {},
        "prefixed": {"resourcePatternType": PREFIXED},
        "empty name": {"resourceName": ""},
        "other cluster": {"resourceType": CLUSTER},
        "principal without a type": {"principal": "someone"},
        "any resource": {"resourceType": ANY},
        "any pattern": {"resourcePatternType": ANY},
        "any operation": {"operation": ANY},
        "any permission": {"permissionType": ANY},
        "unknown operation": {"operation": 0},
    }.items():
        p.check(label, creations=[acl(p.name("topic")) | changed])
    p.check("none")


@case("DescribeAcls", "DeleteAcls", setup="secure")
def filters(p):
    name = p.name("topic")
    acls = [acl(name), acl(name, operation=DESCRIBE), acl(name[:-1], resourcePatternType=PREFIXED), acl(name, resourceType=GROUP)]
    for label, changed in {
        "literal": {},
        "matching": {"patternTypeFilter": MATCH},
        "by type": {"resourceTypeFilter": GROUP},
        "by operation": {"operation": DESCRIBE},
        "no match": {"principalFilter": "User:other"},
        "unknown operation": {"operation": 0},
    }.items():
        p.prepare("CreateAcls", creations=acls)
        wanted = acl_filter(name) | changed
        p.check(label, **(wanted if p.api == "DescribeAcls" else {"filters": [wanted]}))


@case("AlterUserScramCredentials")
def credentials(p):
    user = p.name("user")
    for label, changed in {
        "set": {},
        "no name": {"name": ""},
        "unknown mechanism": {"mechanism": 0},
        "few iterations": {"iterations": 1},
        "many iterations": {"iterations": 99_999},
    }.items():
        p.check(label, upsertions=[credential(user) | changed])
    p.check("two mechanisms", upsertions=[credential(user), credential(user, mechanism=2)])
    p.check("set and delete", upsertions=[credential(user)], deletions=[{"name": user, "mechanism": 1}])
    for label, name, mechanism in [("", user, 1), (" again", user, 1), (" no name", "", 1), (" unknown mechanism", user, 0)]:
        p.check(f"delete{label}", deletions=[{"name": name, "mechanism": mechanism}])


@case("DescribeUserScramCredentials")
def users(p):
    user = {"name": p.name("user")}
    p.prepare("AlterUserScramCredentials", upsertions=[credential(user["name"])])
    p.check("known and unknown", users=[user, {"name": p.missing.name}])
    p.check("twice", users=[user, user])
    p.check_listing("all", "results", users=None)
    p.check_listing("empty list", "results", users=[])
