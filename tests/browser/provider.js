// A real OpenID Connect provider on loopback. It is `localhost` and the portal `127.0.0.1`, so they are different sites.

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";
import { startEntra, startLoginGov } from "./stand-ins.js";

const LOGIN = `<!doctype html><html lang="en"><title>Agency login</title><link rel="icon" href="data:,">
<form method="post"><label>Account <input name="account"></label><button>Log in</button></form>`;
const LOGOUT = `<!doctype html><html lang="en"><title>Agency logout</title><link rel="icon" href="data:,"><h1>Sign out of the agency?</h1>`;

function configuration(secret, handle) {
  return {
    clients: [{ client_id: "portal", client_secret: secret, redirect_uris: ["http://127.0.0.1/sign-in/callback"] }],
    jwks: { keys: [generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" })] },
    cookies: { keys: [randomUUID()], long: { sameSite: "lax" } },
    acrValues: ["phr"],
    claims: { openid: ["sub", "groups"] },
    pkce: { required: () => true },
    // The built-in pages load fonts from the internet.
    features: { devInteractions: { enabled: false }, rpInitiatedLogout: { logoutSource: (ctx) => (ctx.body = LOGOUT) } },
    renderError: (ctx, error) => (ctx.body = error),
    ttl: { AccessToken: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 3600 },
    findAccount: (_, accountId) => ({ accountId, claims: () => ({ sub: accountId, groups: handle.next.groups }) }),
    async loadExistingGrant({ oidc }) {
      const grant = new oidc.provider.Grant({ clientId: "portal", accountId: oidc.session.accountId });
      grant.addOIDCScope("openid");
      await grant.save();
      return grant;
    },
  };
}

/**
 * Starts the provider; `file` is its providers file. `next` changes the next sign-in only: `age` backdates the login by
 * seconds, `acr` replaces its class, `query` overrides parameters of the request, and `token` rewrites the ID token.
 * `groups` becomes a claim of the token. The file also names the stand-ins `entra` and `loginGov`.
 * Given a `server` that is about to listen, and its `url`, the provider is there instead of on loopback.
 */
export async function startProvider({ server = createServer().listen(0, "127.0.0.1"), url } = {}) {
  await once(server, "listening");
  const [issuer, secret] = [url ?? `http://localhost:${server.address().port}`, randomUUID()];
  const dir = mkdtempSync(join(tmpdir(), "pcb-"));
  const entry = { name: "Agency SSO", issuer, client_id: "portal", agency: "CBP", acr: ["phr"], client_secret_file: "secret" };
  const [entra, loginGov] = [await startEntra(dir), await startLoginGov(dir)];
  const handle = {
    file: join(dir, "providers.json"),
    next: {},
    entra,
    loginGov,
    stop() {
      entra.stop();
      loginGov.stop();
      server.close().closeAllConnections();
      rmSync(dir, { recursive: true });
    },
  };
  writeFileSync(join(dir, entry.client_secret_file), secret);
  writeFileSync(handle.file, JSON.stringify({ providers: [entry, entra.entry, loginGov.entry] }));

  const provider = new Provider(issuer, configuration(secret, handle));
  // Portals choose their ports later.
  provider.Client.prototype.redirectUriAllowed = (uri) => /^https?:\/\/127\.0\.0\.1:\d+\/sign-in\/callback$/.test(uri);
  provider.use(async (ctx, proceed) => {
    const { age = 0, acr = "phr", query, token } = handle.next;
    if (!ctx.path.startsWith("/interaction/")) {
      if (ctx.path === "/auth") ctx.query = { ...ctx.query, ...query };
      await proceed();
      if (ctx.path !== "/token") return;
      if (token) ctx.body.id_token = token(ctx.body.id_token);
      handle.next = {};
    } else if (ctx.method === "GET") {
      ctx.body = LOGIN;
    } else {
      const accountId = new URLSearchParams(await text(ctx.req)).get("account");
      const login = { accountId, acr, ts: Math.floor(Date.now() / 1000) - age };
      ctx.redirect(await provider.interactionResult(ctx.req, ctx.res, { login }));
    }
  });
  server.on("request", provider.callback());
  return handle;
}
