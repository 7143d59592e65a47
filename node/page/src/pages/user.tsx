/** One user: tags, password, and what may be done in each virtual host. */

import { get, path, put, remove } from "../api";
import { visible } from "../format";
import { useLive } from "../live";
import { type Permission, tagsOf, type User } from "../model";
import { Field, Fold, Form, Missing, Trouble } from "../parts/basics";
import { confirm } from "../parts/confirm";
import { Table } from "../parts/table";
import { go } from "../router";
import { shell } from "../shell";
import { likelyVhost, useVhosts } from "./choices";
import type { PageProps } from "./props";
import { TAGS } from "./users";

/** Gives a user what another has, in every virtual host. */
function CopyRights(props: { name: string; done: () => void }) {
  const users = useLive<User[]>("/users?columns=name", 30_000).data ?? [];
  const others = users.map((one) => one.name).filter((one) => one !== props.name);
  if (others.length === 0) return null;
  return (
    <Fold title="Copy permissions from another user">
      <Form
        action="Copy permissions"
        send={async (answers) => {
          const given = await get<Permission[]>(`/users${path(answers.from ?? "")}/permissions`);
          for (const { vhost, configure, write, read } of given)
            await put(`/permissions${path(vhost, props.name)}`, { configure, write, read });
          props.done();
          return `${props.name} may do what ${answers.from} may.`;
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

function TopicPermissions(props: { name: string; vhosts: string[] }) {
  const { name, vhosts } = props;
  const live = useLive<TopicPermission[]>(`/users${path(name)}/topic-permissions`, 5000);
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
                  remove(`/topic-permissions${path(one.vhost, name, one.exchange)}`).then(live.again)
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
        send={async ({ vhost = "/", exchange = "", write = "", read = "" }) => {
          await put(`/topic-permissions${path(vhost, name)}`, { exchange, write, read });
          live.again();
          return "Set.";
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
  const vhosts = useVhosts();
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
                    what: `Keep ${name} out of ${each.vhost}`,
                    command: shell("rabbitmqctl", "clear_permissions", "-p", each.vhost, name),
                    go: async () => {
                      await remove(`/permissions${path(each.vhost, name)}`);
                      permissions.again();
                    },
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
        send={async ({ vhost = "/", configure = "", write = "", read = "" }) => {
          await put(`/permissions${path(vhost, name)}`, { configure, write, read });
          permissions.again();
          return `Set in ${vhost}.`;
        }}
      >
        <Field label="Virtual host" name="vhost" options={vhosts} value={likelyVhost(vhosts)} />
        <Field label="Configure" name="configure" value=".*" hint="Pattern of names; empty: nothing" />
        <Field label="Write" name="write" value=".*" />
        <Field label="Read" name="read" value=".*" />
      </Form>
      <CopyRights name={name} done={permissions.again} />
      <TopicPermissions name={name} vhosts={vhosts} />
      <Fold title="Change password or tags">
        {one && (
          <Form
            action="Change"
            send={async (answers) => {
              const kept = {
                password_hash: one.password_hash ?? "",
                hashing_algorithm: one.hashing_algorithm ?? "",
              };
              await put(`/users${path(name)}`, {
                ...(answers.password ? { password: answers.password } : kept),
                tags: answers.tags ?? "",
              });
              user.again();
              return "Changed.";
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
              what: `Delete user ${name}`,
              name,
              command: shell("rabbitmqctl", "delete_user", name),
              go: async () => {
                await remove(`/users${path(name)}`);
                go(["users"]);
              },
            })
          }
        >
          Delete user
        </button>
      </p>
    </>
  );
}
