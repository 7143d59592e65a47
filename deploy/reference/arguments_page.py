"""Makes the page of queue arguments and policy keys."""

from argument_table import PolicyKey, Tables, Values

PAGE = """# Queue arguments and policy keys

Use a [policy](../operate/policies.md) where a key exists, because a policy changes without a change to the
applications that declare the queue. [`alter_queue`](../operate/altering-queues.md) changes the arguments of a
classic or quorum queue in place. The arguments of a stream cannot be changed.

This page is generated from the broker's own tables. All times are in milliseconds.

## Arguments

A declaration is refused if it has an argument for another type of queue.
An unknown argument is kept and ignored. The last column names the
[risks](../operate/altering-queues.md#risks) that a change of the argument can have.

| argument | queue types | value | effect | a change can |
|---|---|---|---|---|
{arguments}

## Policy keys

A queue ignores the whole policy if one of its keys is for another type of queue. An unknown key is refused.
The column *operator policy* says how such a policy combines with an ordinary one, and the next column how
the result combines with the queue's argument. An argument never loosens an
[operator policy](../operate/policies.md#operator-policies), whatever that column says.

| key | queue types | value | operator policy | with the argument | effect |
|---|---|---|---|---|---|
{keys}
"""
TYPES = {"kClassic": "classic", "kQuorum": "quorum", "kStream": "stream", "kNotStream": "classic, quorum",
         "kNotClassic": "quorum, stream", "kEvery": "all"}
KINDS = {"any": "see the effect", "boolean": "`true`, `false`", "integer": "an integer", "text": "a text",
         "not_negative": "0 or more", "positive": "1 or more", "age": "an age, such as `7D`",
         "group_by": "`routing-key`, `header:NAME`, `group-id`", "rate": "a number above 0, such as 0.5"}
OPERATOR_RULES = {"Operators::refused": "refuses the key", "Operators::decide": "wins",
                  "Operators::lower": "the lower value wins"}
PRECEDENCES = {"kNobody": "neither applies", "kArgument": "the argument wins", "kPolicy": "the policy wins",
               "kLower": "the lower value wins",
               "kLowerNotOnStreams": "the lower value wins, but for a stream the policy",
               "kPolicyNotOnClassic": "the policy wins, but for a classic queue the argument"}
RISKS = {"kNone": "", "kDrops": "drop messages", "kRedirects": "redirect messages",
         "kRemoves": "drop or redirect messages", "kFailover": "weaken the failover",
         "kOrder": "end an order", "kRefuses": "refuse a client", "kAll": "have any risk"}


def values_text(values: Values) -> str:
    if values.words:
        return ", ".join(f"`{word}`" for word in values.words)
    if len(values.bounds) < 2:
        return KINDS[values.kind]
    least, most = values.bounds
    return f"a text of up to {most} bytes" if values.kind == "text" else f"{least:,} to {most:,}"


def key_row(key: PolicyKey, precedence: str, effect: str) -> str:
    return (f"| `{key.name}` | {TYPES[key.types]} | {values_text(key.values)} | "
            f"{OPERATOR_RULES[key.operator_rule]} | {precedence} | {effect} |")


def arguments_page(tables: Tables, effects: dict[str, str]) -> str:
    arguments, keys = tables.arguments(), tables.keys_without_argument()
    if unmatched := ({row.name for row in arguments} | {key.name for key in keys}) ^ set(effects):
        raise ValueError(f"arguments.yaml and the tables differ in {sorted(unmatched)}")
    argument_rows = [f"| `{row.name}` | {TYPES[row.types]} | {values_text(row.values)} | "
                     f"{effects[row.name]} | {', '.join(RISKS[risk] for risk in row.risks)} |"
                     for row in arguments]
    key_rows = [key_row(row.policy, f"`{row.name}`: {PRECEDENCES[row.precedence]}", effects[row.name])
                for row in arguments if row.policy]
    key_rows += [key_row(key, "", effects[key.name]) for key in keys]
    return PAGE.format(arguments="\n".join(sorted(argument_rows)), keys="\n".join(sorted(key_rows)))
