/** The list of users and their permissions. */

import { useState } from "preact/hooks";
import { submit } from "../action";
import { path } from "../api";
import { visible } from "../format";
import { useLive } from "../live";
import { type Permission, tagsOf, type User } from "../model";
import { Field, Fold, Form, Link, Trouble } from "../parts/basics";
import { type Column, Filter, matching, Table } from "../parts/table";
import type { Step } from "../plans";
import { type Act, allows, summary } from "../rights";
import { vhost as chosenVhost } from "../router";
import { likelyVhost, useVhosts } from "./choices";

export const TAGS = "administrator, monitoring, policymaker, management, separated by commas";

/** More virtual hosts than this are named in one column. */
const MATRIX = 8;

function matrix(
  vhosts: string[],
  of: (user: string, vhost: string) => Permission | undefined,
): Column<User>[] {
  const shown = chosenVhost.value ? [chosenVhost.value] : vhosts;
  if (shown.length > MATRIX)
    return [
      {
        id: "vhosts",
        title: "May enter",
        cell: (user) => shown.filter((vhost) => of(user.name, vhost)).join(", ") || "no virtual host",
      },
    ];
  return shown.map((vhost) => ({
    id: `in ${vhost}`,
    title: `in ${vhost}`,
    cell: (user) => summary(of(user.name, vhost)),
  }));
}

const ACTS: [Act, string][] = [
  ["write", "write to"],
  ["read", "read from"],
  ["configure", "declare or delete"],
];

/** "May kevin write to orders?" without reading patterns. */
function May(props: { users: string[]; vhosts: string[]; permissions: Permission[] }) {
  const [asked, setAsked] = useState({ user: "", act: "write", name: "", vhost: likelyVhost(props.vhosts) });
  const choose = (event: Event) => {
    const field = event.target as HTMLInputElement;
    setAsked({ ...asked, [field.name]: field.value });
  };
  const user = asked.user || props.users[0] || "";
  const permission = props.permissions.find((one) => one.user === user && one.vhost === asked.vhost);
  const answer = allows(permission, asked.act as Act, asked.name);
  const pattern = permission?.[asked.act as Act];
  return (
    <form class="buttons" onInput={choose} onSubmit={(event) => event.preventDefault()}>
      <span>May</span>
      <select name="user" aria-label="User" value={user}>
        {props.users.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
      <select name="act" aria-label="Do what" value={asked.act}>
        {ACTS.map(([act, words]) => (
          <option key={act} value={act}>
            {words}
          </option>
        ))}
      </select>
      <input name="name" aria-label="Queue or exchange" placeholder="queue or exchange" autocomplete="off" />
      <span>in</span>
      <select name="vhost" aria-label="In virtual host" value={asked.vhost}>
        {props.vhosts.map((one) => (
          <option key={one}>{one}</option>
        ))}
      </select>
      <output aria-live="polite">
        {asked.name !== "" &&
          (!permission ? (
            <span class="bad">No: {user} may not enter it.</span>
          ) : answer === undefined ? (
            <span>Only the broker can read the pattern {pattern}.</span>
          ) : answer ? (
            <span class="good">Yes: {pattern} fits.</span>
          ) : (
            <span class="bad">No: {pattern || "an empty pattern"} does not fit.</span>
          ))}
      </output>
    </form>
  );
}

export function Users() {
  const users = useLive<User[]>("/users", 5000);
  const permissions = useLive<Permission[]>("/permissions", 5000);
  const vhosts = useVhosts();
  const rights = new Map(permissions.data?.map((one) => [JSON.stringify([one.user, one.vhost]), one]));
  return (
    <>
      <h1>Users</h1>
      <p>
        <Filter label="Name contains" />
      </p>
      <Trouble error={users.error} at={users.at} />
      {users.data && permissions.data && (
        <May users={users.data.map((one) => one.name)} vhosts={vhosts} permissions={permissions.data} />
      )}
      <Table
        caption="Users and what they may do in each virtual host"
        columns={[
          {
            id: "name",
            title: "Name",
            cell: (one) => <Link to={["users", one.name]}>{one.name}</Link>,
            by: (one) => one.name,
          },
          {
            id: "tags",
            title: "Tags",
            cell: (one) => tagsOf(one).join(", ") || "none",
            by: (one) => tagsOf(one).join(),
          },
          ...matrix(vhosts, (user, vhost) => rights.get(JSON.stringify([user, vhost]))),
        ]}
        rows={matching(users.data, (one) => [one.name])?.slice(0, 1000)}
        id={(one) => one.name}
        empty="No user has such a name."
        standard="name"
      />
      <Fold title="Add a user">
        <Form
          action="Add user"
          send={async (answers) => {
            const { name = "", password = "", tags = "", vhost } = answers;
            const steps: Step[] = [{ method: "PUT", path: `/users${path(name)}`, body: { password, tags } }];
            const body = { configure: ".*", write: ".*", read: ".*" };
            // A new password ends the user's own session, so it is set last if the user exists.
            const exists = users.data?.some((one) => one.name === name);
            if (vhost)
              steps.splice(exists ? 0 : 1, 0, {
                method: "PUT",
                path: `/permissions${path(vhost, name)}`,
                body,
              });
            const changed = () => {
              users.again();
              permissions.again();
            };
            if (!(await submit({ what: `Replace user ${visible(name)}`, name, steps, changed })))
              return undefined;
            return `${name} is there${vhost ? ` and may do all in ${vhost}` : exists ? "" : ", and may enter no virtual host yet"}.`;
          }}
        >
          <Field label="Name" name="name" required />
          <Field label="Password" name="password" type="password" required />
          <Field label="Tags" name="tags" hint={TAGS} />
          <Field
            label="May do all in"
            name="vhost"
            options={[["", "no virtual host yet"], ...vhosts.map((one): [string, string] => [one, one])]}
          />
        </Form>
      </Fold>
    </>
  );
}
