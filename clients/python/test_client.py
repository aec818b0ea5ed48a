"""Failover, request ids and advice, against scripted servers. The tutorial's test covers real nodes."""

import json
import socket
import ssl
import tempfile
import threading
import unittest
import uuid
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from unittest import mock

from portcullis import (
    Advice,
    Client,
    Conflict,
    Inspection,
    Invalid,
    NotAuthenticated,
    NotFound,
    OutcomeUnknown,
    Refused,
    Scan,
    Screening,
    Traveller,
    Unavailable,
    new_request_id,
)
from portcullis.transport import Endpoint

DROP = None
DONE = (200, {"id": "1", "version": "1"})
GO = {"advice": "go", "verdict": {"advice": "go", "state": "go"}}


def problem(status, code, **more):
    return status, {"status": status, "code": code, "detail": "why", **more}


class Calls(unittest.TestCase):
    def setUp(self):
        self.seen = []

    def server(self, *replies, members=None):
        """Gives the replies in order, and repeats the last. DROP closes the connection after reading the request."""
        replies, seen = list(replies), self.seen

        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                body = json.loads(self.rfile.read(int(self.headers["content-length"])))
                seen.append({"to": url, "path": self.path, "session": self.headers["portcullis-session"], **body})
                reply = replies.pop(0) if len(replies) > 1 else replies[0]
                if reply is not DROP:
                    self.send_response(reply[0])
                    if members and self.headers["portcullis-members"]:
                        self.send_header("portcullis-members", ",".join(it.removeprefix("http://") for it in members))
                    self.end_headers()
                    self.wfile.write(reply[1] if isinstance(reply[1], bytes) else json.dumps(reply[1]).encode())

            def log_message(self, *_):
                pass

        server = HTTPServer(("127.0.0.1", 0), Handler)
        url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return url

    def down(self):
        """A port that is ours and refuses connections."""
        bound = self.enterContext(socket.socket())
        bound.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{bound.getsockname()[1]}"

    def client(self, *urls, **options):
        return Client(urls, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), {}, **options)

    def sent(self, field):
        return [request.get(field) for request in self.seen]

    def test_a_write_keeps_its_id_through_every_failure(self):
        failing = [DROP, problem(500, "outcome-unknown", outcome="unknown"), (502, b"<html>"), (200, b'{"id": ')]
        client = self.client(self.down(), *(self.server(reply) for reply in failing), last := self.server(DONE))
        self.assertEqual(client.create_lookout({}).version, 1)
        self.assertEqual((len(self.seen), len(set(self.sent("request_id")))), (5, 1))
        client.create_lookout({})
        self.assertEqual((self.sent("to")[5:], len(set(self.sent("request_id")))), ([last], 2))

    def test_scans_are_examined_and_sent_again_after_a_failure(self):
        refer = {"advice": "refer", "verdict": {"advice": "refer", "state": "refer", "reasons": ["chip-invalid"]}}
        answer = refer | {"travellers": [refer | {"chip": {"result": "invalid"}}]}
        client = self.client(self.server(DROP), self.server((200, answer)))
        found = client.inspect([Traveller()], lane="4", scans=[Scan(sod=b"\x77\x00", data_groups=[b"a"])])
        self.assertEqual((found.is_clear, found.travellers[0].chip), (False, {"result": "invalid"}))
        self.assertEqual(self.sent("path"), ["/v1/primary/examine"] * 2)
        scan = {"traveller": 1, "sod": "dwA=", "data_groups": ["YQ=="], "seals": [], "visa": ""}
        self.assertEqual((self.seen[1]["scans"], self.seen[1]["inspection"]["lane"]), ([scan], "4"))

    def test_a_change_without_an_id_is_never_repeated(self):
        for reply in DROP, problem(504, "deadline"), problem(503, "unavailable", outcome="unknown"), (502, b""):
            self.seen.clear()
            with self.assertRaises(OutcomeUnknown) as caught:
                self.client(self.server(reply), self.server(DONE)).call("cluster/rotate-keys")
            self.assertEqual((len(self.seen), caught.exception.request_id), (1, None))

    def test_a_change_that_certainly_did_not_happen_moves_on(self):
        client = self.client(self.down(), self.server(problem(429, "busy", retry_ms=1)), self.server(DONE))
        self.assertEqual(client.call("cluster/rotate-keys"), DONE[1])

    def test_a_refusal_does_not_hide_an_earlier_attempt(self):
        request_id = new_request_id()
        with self.assertRaises(OutcomeUnknown) as caught:
            self.client(self.server(DROP, problem(403, "FUNC"))).create_lookout({}, request_id=request_id)
        self.assertEqual((caught.exception.code, caught.exception.request_id), ("FUNC", request_id))

    def test_a_lookout_gets_another_id_only_if_nothing_can_have_happened(self):
        down = problem(503, "group-down")
        self.client(self.server(down, down, DONE)).create_lookout({})
        self.assertEqual(len(set(self.sent("request_id"))), 3)
        self.seen.clear()
        with self.assertRaises(OutcomeUnknown):
            self.client(self.server(DROP, down, DONE)).create_lookout({})
        self.assertEqual(len(set(self.sent("request_id"))), 1)
        with self.assertRaises(Unavailable):
            self.client(self.server(down, DONE)).create_lookout({}, request_id=new_request_id())

    def test_a_refusal_is_typed_and_not_repeated(self):
        for status, kind in {400: Invalid, 401: NotAuthenticated, 403: Refused, 404: NotFound, 409: Conflict}.items():
            self.seen.clear()
            with self.assertRaises(kind) as caught:
                self.client(self.server(problem(status, "new-code", field="name"))).screen(name="Ann Lee")
            self.assertEqual((len(self.seen), caught.exception.code, caught.exception.field), (1, "new-code", "name"))

    def test_an_outage_ends_with_what_a_node_said(self):
        client = self.client(self.server(problem(503, "island-closed")), self.down())
        client.timeout = 0.3
        with self.assertRaises(Unavailable) as caught:
            client.create_lookout({})
        self.assertEqual(caught.exception.code, "island-closed")

    def test_a_rate_limit_is_awaited_at_the_same_node(self):
        limited = self.server(problem(429, "slow-down", retry_ms=1), (200, GO))
        self.assertTrue(self.client(limited, self.server(DROP)).screen(name="Ann Lee").is_clear)
        self.assertEqual(self.sent("to"), [limited, limited])

    def test_after_a_partial_answer_another_node_is_asked(self):
        client = self.client(self.server((200, GO | {"partial": True})), self.server((200, GO)))
        self.assertEqual([client.screen(name="Ann Lee").is_clear for _ in range(3)], [False, True, True])

    def test_a_learned_node_is_called_only_when_the_seed_fails(self) -> None:
        other = self.server((200, GO))
        members = [self.down(), "", "127.0.0.1:99999", "127.0.0.1/path:1", other]
        for failure in DROP, (200, GO | {"partial": True}):
            self.seen.clear()
            seed = self.server((200, GO), (200, GO), failure, members=members)
            client = self.client(seed, discover=True)
            self.assertTrue([client.screen(name="Ann Lee") for _ in range(4)][-1].is_clear)
            self.assertEqual(self.sent("to")[:4], [seed, seed, seed, other])

    def test_learned_nodes_that_went_down_are_not_tried_in_turn(self) -> None:
        members = [self.down() for _ in range(3)]
        seed = self.server((200, GO), problem(503, "unavailable"), (200, GO), members=members)
        client = self.client(seed, discover=True)
        client.screen(name="Ann Lee")
        with (
            mock.patch.object(Endpoint, "is_reachable", return_value=True),
            mock.patch.object(Endpoint, "post", autospec=True, side_effect=Endpoint.post) as post,
        ):
            self.assertTrue(client.screen(name="Ann Lee").is_clear)
        first, failed, last = (call.args[0].address for call in post.call_args_list)
        self.assertEqual((first, failed in members, last), (seed, True, seed))
        self.assertNotIn(failed, [node.address for node in client._nodes.usable()])

    def test_no_node_is_learned_without_discovery_or_beyond_the_limit(self) -> None:
        other = self.server((200, GO))
        for discover, members in (False, [other]), (True, [self.down()] * 32 + [other]):
            client = self.client(self.server((200, GO), problem(500, "internal"), members=members), discover=discover)
            client.screen(name="Ann Lee")
            self.assertRaises(Unavailable, client.screen, name="Ann Lee")
        self.assertNotIn(other, self.sent("to"))

    def test_saved_nodes_serve_the_next_process_with_the_same_seeds(self) -> None:
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), "members")
        options, failing = {"discover": True, "members_file": file}, problem(500, "internal")
        seed = self.server((200, GO), failing, members=[other := self.server((200, GO))])
        for _ in range(2):
            self.client(seed, **options).screen(name="Ann Lee")
        self.assertEqual(self.sent("to"), [seed, seed, other])
        self.assertRaises(Unavailable, self.client(self.server(failing), **options).screen, name="Ann Lee")
        for damaged in "", "[]", "[" * 100_000, json.dumps({"seeds": [seed], "members": 1}):
            file.write_text(damaged)
            self.assertRaises(Unavailable, self.client(seed, **options).screen, name="Ann Lee")

    def test_a_session_is_renewed_with_the_accepted_banner_until_log_off(self):
        first, second, ended = (200, {"session": "a"}), (200, {"session": "b"}), problem(401, "session-needed")
        with self.client(
            self.server(first, ended, second, problem(401, "step-up-needed"), DONE, DONE, ended)
        ) as client:
            client.log_on("digest")
            client.create_lookout({})
        with self.assertRaises(NotAuthenticated):
            client.screen(name="Ann Lee")
        calls = [path.rsplit("/")[-1] for path in self.sent("path")]
        self.assertEqual(calls, ["log-on", "create", "log-on", "create", "prove", "create", "log-off", "screen"])
        self.assertEqual(self.sent("session")[3:], ["b", "b", "b", "b", None])
        self.assertEqual(self.seen[2]["banner_sha256"], "digest")
        self.assertEqual(len(set(self.sent("request_id")[1:6:2])), 1)

    def test_bad_input_is_refused_before_anything_is_sent(self):
        client = self.client(self.server(DONE))
        example = uuid.UUID("7d444840-9dc0-41d1-b245-5ffdce74fad2")
        for request_id in example, str(example), example.hex:
            with self.assertRaisesRegex(Invalid, "not a UUID"):
                client.create_lookout({}, request_id=request_id)
        with self.assertRaisesRegex(ValueError, "SERVICE/CALL"):
            client.call("/v1/lookouts/get")
        with self.assertRaisesRegex(ValueError, "without HTTPS"):
            self.client("http://portal.example")
        with self.assertRaises(ValueError) as caught:
            Client.with_api_key(self.down(), "secret\nline")
        self.assertNotIn("secret", str(caught.exception))
        self.assertEqual(self.seen, [])


class Answers(unittest.TestCase):
    def test_only_a_complete_go_is_clear(self):
        self.assertTrue(Screening.of(GO).is_clear and Inspection.of(GO).is_clear)
        for answer in (
            {},
            {"hits": [], "partial": False},
            {"advice": "go"},
            {"advice": "wave-through", "verdict": {"advice": "wave-through"}},
            GO | {"advice": "ask-again"},
            GO | {"partial": True},
            GO | {"verdict": {"advice": "go", "unchecked": ["partner"]}},
        ):
            for read in Screening.of(answer), Inspection.of(answer):
                self.assertEqual((read.advice, read.state, read.is_clear), (Advice.ASK_AGAIN, "ask-again", False))
        self.assertFalse(Screening.of(GO | {"unchecked": ["name: is garbled"]}).is_clear)
        self.assertFalse(Inspection.of(GO | {"partial": True, "travellers": [GO]}).travellers[0].is_clear)

    def test_compare_and_unknown_states_are_not_clear(self) -> None:
        for state in "compare", "unknown":
            answer = GO | {"verdict": {"advice": "go", "state": state}}
            party = Inspection.of(answer | {"travellers": [answer]})
            for read in Screening.of(answer), party, party.travellers[0]:
                self.assertEqual((read.advice, read.state, read.is_clear), (Advice.GO, state, False))

    def test_an_incomplete_referral_stays_a_referral(self):
        answer = Inspection.of({"advice": "refer", "partial": True, "safety": ["armed-and-dangerous"]})
        self.assertEqual((answer.advice, answer.safety), (Advice.REFER, ["armed-and-dangerous"]))

    def test_an_answer_has_no_truth_value(self):
        for value in Screening.of(GO), Advice.REFER:
            self.assertRaises(TypeError, bool, value)


if __name__ == "__main__":
    unittest.main()
