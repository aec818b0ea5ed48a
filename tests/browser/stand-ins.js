// Stand-ins for Entra ID and Login.gov. Both depart from the standard in ways that `oidc-provider` cannot imitate, so these
// follow MicrosoftDocs/entra-docs and 18F/identity-idp, including their refusals.

import { createHash, generateKeyPairSync, randomUUID, sign, verify } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";

const now = () => Math.floor(Date.now() / 1000);
const digest = (value, encoding) => createHash("sha256").update(value).digest(encoding);
const encode = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
const guid = (seed) => digest(seed, "hex").replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, "$1-$2-$3-$4-$5");
const rsaPair = () => generateKeyPairSync("rsa", { modulusLength: 2048 });
// Portals choose their ports later.
const isRegistered = (uri) => /^https?:\/\/127\.0\.0\.1:\d+\/sign-in\/callback$/.test(uri);
const page = (title, form = "") => `<!doctype html><html lang="en"><title>${title}</title><link rel="icon" href="data:,"><h1>${title}</h1>${form}`;
const LOGIN = page("Log in", '<form method="post"><label>Account <input name="account"></label><button>Log in</button></form>');

/**
 * Serves the parts that both providers share; `dialect` gives the rest. In the result, `next` changes the next sign-in only:
 * `query` overrides parameters of the request, `claims` those of the token (undefined removes one), and `keepCode` lets the
 * code be redeemed again. `age` moves the logins of its sessions into the past, and `link` adds a line to its accounts file.
 */
async function serve(dir, name, dialect) {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const origin = `http://localhost:${server.address().port}`;
  const { entry, paths, idOf, refuseRequest, refuseClient, claimsOf, logout } = dialect(origin);
  const [keys, sessions, requests, codes] = [rsaPair(), new Map(), new Map(), new Map()];
  const accounts = join(dir, `${name}-accounts.txt`);
  writeFileSync(accounts, "");
  const handle = {
    entry: { ...entry, kind: name, agency: "CBP", accounts_file: `${name}-accounts.txt` },
    next: {},
    sessions,
    idOf,
    age: (seconds) => sessions.forEach((session) => (session.at -= seconds)),
    link: (account) => appendFileSync(accounts, `${idOf(account)} ${account}\n`),
    stop: () => server.close().closeAllConnections(),
  };
  const redirect = (to, fields) => ({ status: 303, headers: { location: `${to}?${new URLSearchParams(fields)}` } });

  function grant(query, session) {
    const code = randomUUID();
    codes.set(code, { ...handle.next, query, session });
    handle.next = {};
    return redirect(query.redirect_uri, { code, state: query.state });
  }

  function authorize(sent, session) {
    const query = { ...sent, ...handle.next.query };
    if (query.client_id !== entry.client_id || !isRegistered(query.redirect_uri)) return { status: 400, body: page("Unknown application") };
    const refusal = refuseRequest(query);
    if (refusal) {
      handle.next = {};
      return redirect(query.redirect_uri, { error: "invalid_request", error_description: refusal, state: query.state });
    }
    if (session && query.prompt !== "login") return grant(query, session);
    const id = randomUUID();
    requests.set(id, query);
    return redirect(`${origin}/interaction/`, { id });
  }

  function token(form) {
    const granted = codes.get(form.code);
    const isProved = granted && digest(form.code_verifier ?? "", "base64url") === granted.query.code_challenge;
    const refusal = refuseClient(form) ?? (isProved && form.grant_type === "authorization_code" ? undefined : { error: "invalid_grant" });
    if (refusal) return { status: 400, body: refusal };
    if (!granted.keepCode) codes.delete(form.code);
    const { query, session, claims } = granted;
    const all = { iss: entry.issuer, aud: entry.client_id, nonce: query.nonce, ...claimsOf(query, session), ...claims };
    const signed = `${encode({ typ: "JWT", alg: "RS256", kid: name })}.${encode(all)}`;
    granted.token ??= `${signed}.${sign("sha256", Buffer.from(signed), keys.privateKey).toString("base64url")}`;
    return { body: { token_type: "Bearer", access_token: randomUUID(), expires_in: 900, id_token: granted.token } };
  }

  function answer(request, form) {
    const url = new URL(request.url, origin);
    const query = Object.fromEntries(url.searchParams);
    const cookie = new RegExp(`${name}=([\\w-]+)`).exec(request.headers.cookie ?? "")?.[1];
    switch (url.href.split("?")[0]) {
      case `${entry.issuer.replace(/\/$/, "")}/.well-known/openid-configuration`:
        return { body: { issuer: entry.issuer, ...paths } };
      case paths.jwks_uri:
        return { body: { keys: [{ ...keys.publicKey.export({ format: "jwk" }), use: "sig", kid: name }] } };
      case paths.authorization_endpoint:
        return authorize(query, sessions.get(cookie));
      case paths.token_endpoint:
        return token(form);
      case `${origin}/interaction/`: {
        if (request.method === "GET") return { body: LOGIN };
        const id = randomUUID();
        sessions.set(id, { account: form.account, at: now() });
        const { status, headers } = grant(requests.get(query.id), sessions.get(id));
        return { status, headers: { ...headers, "set-cookie": `${name}=${id}; Path=/; SameSite=Lax` } };
      }
      case paths.end_session_endpoint: {
        const { refusal, question } = logout(query, sessions.get(cookie));
        if (refusal) return { status: 400, body: page(refusal) };
        if (question && request.method === "GET") return { body: page(question, '<form method="post"><button>Yes, sign out</button></form>') };
        sessions.delete(cookie);
        if (!isRegistered(query.post_logout_redirect_uri)) return { body: page("Signed out") };
        return redirect(query.post_logout_redirect_uri, { state: query.state });
      }
      default:
        return { status: 404, body: page("Not found") };
    }
  }

  server.on("request", async (request, response) => {
    const form = Object.fromEntries(new URLSearchParams(await text(request)));
    const { status = 200, headers, body = "" } = answer(request, form);
    const isPage = typeof body === "string";
    response.writeHead(status, { "content-type": `${isPage ? "text/html" : "application/json"}; charset=utf-8`, ...headers });
    response.end(isPage ? body : JSON.stringify(body));
  });
  return handle;
}

/** One tenant, whose application has the optional claims `auth_time`, `amr` and `login_hint`. */
export function startEntra(dir) {
  const [tenant, secret] = [randomUUID(), randomUUID()];
  const idOf = (account) => guid(`oid ${account}`);
  writeFileSync(join(dir, "entra-secret"), secret);
  return serve(dir, "entra", (origin) => ({
    entry: {
      name: "Entra ID",
      issuer: `${origin}/${tenant}/v2.0`,
      client_id: randomUUID(),
      client_secret_file: "entra-secret",
      assurance: { amr: ["mfa"], acrs: ["c1"] },
    },
    paths: {
      authorization_endpoint: `${origin}/${tenant}/oauth2/v2.0/authorize`,
      token_endpoint: `${origin}/${tenant}/oauth2/v2.0/token`,
      end_session_endpoint: `${origin}/${tenant}/oauth2/v2.0/logout`,
      jwks_uri: `${origin}/${tenant}/discovery/v2.0/keys`,
    },
    idOf,
    refuseRequest({ prompt, scope = "" }) {
      if (![undefined, "login", "none", "consent", "select_account"].includes(prompt)) return "Unsupported 'prompt' value.";
      if (!scope.split(" ").includes("openid")) return "The scope must include openid.";
    },
    refuseClient: (form) => (form.client_secret === secret ? undefined : { error: "invalid_client", error_description: "Invalid client secret provided." }),
    claimsOf({ scope, claims = "{}", max_age = 3600 }, { account, at }) {
      const context = JSON.parse(claims).id_token?.acrs?.value;
      return {
        ver: "2.0",
        tid: tenant,
        sub: digest(`pairwise ${account}`, "base64url"),
        ...(scope.split(" ").includes("profile") && { oid: idOf(account), preferred_username: `${account}@agency.example` }),
        iat: now() - 300,
        nbf: now() - 300,
        exp: Math.min(now() + 3600, at + Number(max_age)),
        auth_time: at,
        amr: ["pwd", "totp", "mfa"],
        acrs: context && [context],
        login_hint: `O.${encode(account)}`,
      };
    },
    logout: ({ logout_hint }, session) => ({ question: logout_hint === `O.${encode(session?.account ?? "")}` ? undefined : "Pick an account" }),
  }));
}

const SERVICE_LEVELS = ["urn:acr.login.gov:auth-only", "urn:acr.login.gov:verified"];
const PIV = "http://idmanagement.gov/ns/assurance/aal/2?hspd12=true";
const ANY_SECOND_FACTOR = "urn:gov:gsa:ac:classes:sp:PasswordProtectedTransport:duo";

/** An application that uses `private_key_jwt`, and has not been allowed `prompt=login`. */
export function startLoginGov(dir) {
  const [client, clientId, used] = [rsaPair(), "urn:gov:gsa:openidconnect.profiles:sp:sso:cbp:portcullis", new Set()];
  const idOf = (account) => guid(`sub ${account}`);
  writeFileSync(join(dir, "login-gov.key"), client.privateKey.export({ type: "pkcs8", format: "pem" }));
  return serve(dir, "login-gov", (origin) => ({
    entry: {
      name: "Login.gov",
      issuer: `${origin}/`,
      client_id: clientId,
      private_key_file: "login-gov.key",
      acr: [SERVICE_LEVELS[0]],
      assurance: { aal: [PIV] },
      freshness: "unproven",
    },
    paths: {
      authorization_endpoint: `${origin}/openid_connect/authorize`,
      token_endpoint: `${origin}/api/openid_connect/token`,
      end_session_endpoint: `${origin}/openid_connect/logout`,
      jwks_uri: `${origin}/api/openid_connect/certs`,
    },
    idOf,
    refuseRequest({ prompt = "select_account", acr_values = "", nonce = "", state = "" }) {
      if (prompt !== "select_account") return "Prompt: no valid prompt values found";
      if (!SERVICE_LEVELS.some((level) => acr_values.split(" ").includes(level))) return "Acr values: missing a valid IAL level";
      if (nonce.length < 22 || state.length < 22) return "Nonce or state is too short (minimum is 22 characters)";
    },
    refuseClient({ client_assertion_type, client_assertion = "" }) {
      if (client_assertion_type !== "urn:ietf:params:oauth:client-assertion-type:jwt-bearer") return { error: "Client must authenticate via PKCE or private_key_jwt" };
      const [header, claims, signature = ""] = client_assertion.split(".");
      if (!verify("sha256", Buffer.from(`${header}.${claims}`), client.publicKey, Buffer.from(signature, "base64url"))) return { error: "Could not validate assertion" };
      const { iss, sub, aud, jti, exp, iat = now() } = JSON.parse(Buffer.from(claims, "base64url"));
      const isOurs = iss === clientId && sub === clientId && aud === `${origin}/api/openid_connect/token`;
      const isCurrent = exp > now() && exp - iat <= 300 && iat - 10 < now() && jti && !used.has(jti);
      used.add(jti);
      return isOurs && isCurrent ? undefined : { error: "Client assertion is invalid" };
    },
    claimsOf({ acr_values }, { account }) {
      const asked = acr_values.split(" ");
      const acr = SERVICE_LEVELS.findLast((level) => asked.includes(level));
      return { sub: idOf(account), acr, ial: acr, aal: asked.includes(PIV) ? PIV : ANY_SECOND_FACTOR, jti: randomUUID(), iat: now(), nbf: now(), exp: now() + 900 };
    },
    logout({ id_token_hint, client_id, post_logout_redirect_uri, state }) {
      if (id_token_hint) return { refusal: "This application sent id_token_hint" };
      const isValid = client_id === clientId && isRegistered(post_logout_redirect_uri) && (state === undefined || state.length >= 22);
      return isValid ? { question: "Do you want to sign out of Login.gov?" } : { refusal: "Invalid logout request" };
    },
  }));
}
