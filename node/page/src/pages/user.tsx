/** One user: tags, password, and what may be done in each virtual host. */

import { confirm, submit } from "../action";
import { path } from "../api";
import { visible } from "../format";
import { type Live, useLive } from "../live";
import { type Permission, tagsOf, type User } from "../model";
import { Field, Fold, Form, Missing, Trouble } from "../parts/basics";
import { Table } from "../parts/table";
import { go } from "../router";
import { ctlIn, shell } from "../shell";
import { likelyVhost, useVhosts } from "./choices";
import type { PageProps } from "./props";
import { TAGS } from "./users";

/** Gives a user exactly the permissions and topic permissions of another. */
function CopyRights(props: { name: string; done: () => void }) {
  const users = useLive<User[]>("/users?columns=name", 30_000).data ?? [];
  const others = users.map((one) => one.name).filter((one) => one !== props.name);
  if (others.length === 0) return null;
  return (
    <Fold title="Copy permissions from another user">
      <Form
        action="Copy permissions"
        send={async ({ from = "" }) => {
          const isCopied = await submit({
            what: `Give ${visible(props.name)} the permissions of ${visible(from)}`,
            steps: [{ method: "POST", path: `/users${path(props.name)}/copy-permissions`, body: { from } }],
            changed: props.done,
          });
          if (!isCopied) return undefined;
          return `${props.name} has the permissions and topic permissions of ${from}. The tags are unchanged.`;
        }}
      >
        <Field label="From" name="from" options={others} />
      </Form>
    </Fold>
  );
}

interface TopicPermission {
  vhost: string;
  exchange: string;
  write: string;
  read: string;
}

function TopicPermissions(props: { name: string; vhosts: string[]; live: Live<TopicPermission[]> }) {
  const { name, vhosts, live } = props;
  return (
    <Fold title="Topic permissions">
      <p class="faint">They narrow which routing keys may be written and read at a topic exchange.</p>
      <Table
        caption="Topic permissions"
        columns={[
          { id: "vhost", title: "Virtual host", cell: (one) => visible(one.vhost) },
          { id: "exchange", title: "Exchange", cell: (one) => visible(one.exchange) },
          { id: "write", title: "Write", cell: (one) => <code>{one.write || "nothing"}</code> },
          { id: "read", title: "Read", cell: (one) => <code>{one.read || "nothing"}</code> },
          {
            id: "clear",
            title: <span class="hidden">Acts</span>,
            number: true,
            cell: (one) => (
              <button
                type="button"
                onClick={() =>
                  confirm({
                    what: `Clear the topic permission of ${visible(name)}`,
                    steps: [
                      { method: "DELETE", path: `/topic-permissions${path(one.vhost, name, one.exchange)}` },
                    ],
                    changed: live.again,
                  })
                }
              >
                Clear
              </button>
            ),
          },
        ]}
        rows={live.data}
        id={(one) => `${one.vhost} ${one.exchange}`}
        empty="Every routing key is allowed."
      />
      <Form
        action="Set topic permission"
        keep
        send={async ({ vhost = "/", exchange = "", write = "", read = "" }) => {
          const isSet = await submit({
            what: `Replace the topic permission of ${visible(name)}`,
            steps: [
              {
                method: "PUT",
                path: `/topic-permissions${path(vhost, name)}`,
                body: { exchange, write, read },
              },
            ],
            changed: live.again,
          });
          return isSet ? "Set." : undefined;
        }}
      >
        <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
        <Field label="Exchange" name="exchange" required />
        <Field label="Write" name="write" value=".*" />
        <Field label="Read" name="read" value=".*" />
      </Form>
    </Fold>
  );
}

interface KnownUser extends User {
  password_hash?: string;
  hashing_algorithm?: string;
}

export function UserPage({ names: [name = ""] }: PageProps) {
  const user = useLive<KnownUser>(`/users${path(name)}`, 5000);
  const permissions = useLive<Permission[]>(`/users${path(name)}/permissions`, 5000);
  const topics = useLive<TopicPermission[]>(`/users${path(name)}/topic-permissions`, 5000);
  const vhosts = useVhosts();
  const copied = () => {
    permissions.again();
    topics.again();
  };
  if (user.error?.status === 404) return <Missing kind="user" names={[name]} list="users" />;
  const one = user.data;
  return (
    <>
      <h1>User {visible(name)}</h1>
      <Trouble error={user.error ?? permissions.error} at={user.at} />
      <p>Tags: {one ? tagsOf(one).join(", ") || "none" : "…"}</p>
      <h2>Permissions</h2>
      <Table
        caption="Permissions"
        columns={[
          {
            id: "vhost",
            title: "Virtual host",
            cell: (each) => visible(each.vhost),
            by: (each) => each.vhost,
          },
          { id: "configure", title: "Configure", cell: (each) => <code>{each.configure || "nothing"}</code> },
          { id: "write", title: "Write", cell: (each) => <code>{each.write || "nothing"}</code> },
          { id: "read", title: "Read", cell: (each) => <code>{each.read || "nothing"}</code> },
          {
            id: "clear",
            title: <span class="hidden">Acts</span>,
            number: true,
            cell: (each) => (
              <button
                type="button"
                onClick={() =>
                  confirm({
                    what: `Keep ${visible(name)} out of ${visible(each.vhost)}`,
                    command: ctlIn(each.vhost, "clear_permissions", name),
                    steps: [{ method: "DELETE", path: `/permissions${path(each.vhost, name)}` }],
                    changed: permissions.again,
                  })
                }
              >
                Clear
              </button>
            ),
          },
        ]}
        rows={permissions.data}
        id={(each) => each.vhost}
        empty="This user may enter no virtual host."
        standard="vhost"
      />
      <Form
        action="Set permissions"
        keep
        send={async ({ vhost = "/", configure = "", write = "", read = "" }) => {
          const isSet = await submit({
            what: `Replace the permissions of ${visible(name)}`,
            steps: [
              { method: "PUT", path: `/permissions${path(vhost, name)}`, body: { configure, write, read } },
            ],
            changed: permissions.again,
          });
          return isSet ? `Set in ${vhost}.` : undefined;
        }}
      >
        <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
        <Field label="Configure" name="configure" value=".*" hint="Pattern of names; empty: nothing" />
        <Field label="Write" name="write" value=".*" />
        <Field label="Read" name="read" value=".*" />
      </Form>
      <CopyRights name={name} done={copied} />
      <TopicPermissions name={name} vhosts={vhosts} live={topics} />
      <Fold title="Change password or tags">
        {one && (
          <Form
            action="Change"
            send={async (answers) => {
              const kept = {
                password_hash: one.password_hash ?? "",
                hashing_algorithm: one.hashing_algorithm ?? "",
              };
              const body = {
                ...(answers.password ? { password: answers.password } : kept),
                tags: answers.tags ?? "",
              };
              const isChanged = await submit({
                what: `Change user ${visible(name)}`,
                name,
                steps: [{ method: "PUT", path: `/users${path(name)}`, body }],
                changed: user.again,
              });
              return isChanged ? "Changed." : undefined;
            }}
          >
            <Field label="New password" name="password" type="password" hint="Empty: stays as it is" />
            <Field label="Tags" name="tags" value={tagsOf(one).join(",")} hint={TAGS} />
          </Form>
        )}
      </Fold>
      <p>
        <button
          type="button"
          class="danger"
          onClick={() =>
            confirm({
              what: `Delete user ${visible(name)}`,
              name,
              command: shell(["rabbitmqctl", "delete_user"], name),
              steps: [{ method: "DELETE", path: `/users${path(name)}` }],
            }).then((isGone) => isGone && go(["users"]))
          }
        >
          Delete user
        </button>
      </p>
    </>
  );
}
