/** The login page. */

import { useEffect } from "preact/hooks";
import { logIn, resume } from "../login";
import { Field, Form } from "../parts/basics";

export function Login() {
  useEffect(() => {
    resume().catch(() => undefined);
  }, []);
  return (
    <main class="login">
      <h1>Warren</h1>
      <Form
        action="Log in"
        keep
        send={async ({ user = "", password = "" }) => {
          await logIn(user, password);
          return "";
        }}
      >
        <Field label="Username" name="user" required />
        <Field label="Password" name="password" type="password" />
      </Form>
    </main>
  );
}
