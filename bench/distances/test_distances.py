"""Tests of the links, the leaders, the kept connections and the tables. They start no node and use no network."""

import http.client
import socket
import ssl
import sys
import unittest
from pathlib import Path
from unittest import mock

sys.path.insert(0, str(Path(__file__).parents[2] / "clients/python"))

import officers  # noqa: E402
import waits  # noqa: E402
from connections import keeping_connections  # noqa: E402
from installation import REGIONAL_LOGS, wanted_leader  # noqa: E402
from officers import Sample, Spread  # noqa: E402
from network import CORE, REGIONS, Links, Site, port_sites  # noqa: E402
from portcullis import Client  # noqa: E402

FAR = Site(number=4, region=0, link_ms=600, loss=0.01)
ANSWER = b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}"


def packet(to: str, serial: int = 0) -> bytes:
    return b"\x45" + bytes(15) + socket.inet_aton(to) + serial.to_bytes(4)


class LinksTest(unittest.TestCase):
    def delivered(self, source, target, seed):
        links = Links([*CORE, FAR], seed)
        for serial in range(20_000):
            links.send(source, packet(target.address, serial), now=0)
        return [flight.packet[20:] for flight in links.arrivals(1)]

    def test_a_packet_takes_half_the_round_trip_and_holds_up_no_other_link(self):
        links = Links([*CORE, FAR], seed=1)
        links.send(CORE[2], packet(FAR.address), now=0)
        links.send(CORE[0], packet(CORE[1].address), now=0)
        arrived = [[flight.to for flight in links.arrivals(now)] for now in (0.009, 0.011, 0.334, 0.336)]
        self.assertEqual(arrived, [[], [2], [], [4]])

    def test_only_far_links_lose_packets_and_the_rest_stay_in_order(self):
        for source, target in (FAR, CORE[0]), (CORE[0], FAR):
            found = self.delivered(source, target, seed=1)
            self.assertAlmostEqual(len(found), 19_800, delta=50)
            self.assertEqual(found, sorted(found))
        self.assertEqual(len(self.delivered(CORE[0], CORE[2], seed=1)), 20_000)

    def test_the_seed_decides_the_losses(self):
        first, again, other = (self.delivered(FAR, CORE[0], seed) for seed in (1, 1, 2))
        self.assertTrue(first == again and first != other)

    def test_a_packet_for_no_site_goes_nowhere(self):
        links = Links(CORE, seed=1)
        links.send(CORE[0], packet("10.77.0.99"), now=0)
        self.assertEqual(list(links.arrivals(1)), [])

    def test_each_distance_is_in_every_region(self):
        sites = port_sites(9, [10, 150, 600], loss=0.01)
        self.assertEqual(len({(site.link_ms, site.region) for site in sites}), 9)
        self.assertEqual({(site.link_ms, site.loss) for site in sites}, {(10, 0), (150, 0.01), (600, 0.01)})
        self.assertEqual({site.quorum_ms for site in sites if site.link_ms == 600}, {620, 650})


class LeadersTest(unittest.TestCase):
    def test_each_region_leads_its_own_log_and_other_groups_go_in_turn(self):
        for index in range(3):
            led = {REGIONS[wanted_leader(group, index) - 1]: group for group in REGIONAL_LOGS}
            self.assertEqual(led, {"east": "audit-1", "central": "audit-2", "west": "audit-3"})
        self.assertEqual([wanted_leader("audit-0", index) for index in range(4)], [1, 2, 3, 1])


class ConnectionsTest(unittest.TestCase):
    """Socket pairs stand for the connections."""

    def setUp(self):
        self.node_ends = []
        self.client = Client("node.invalid:7000", ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), {})
        self.enterContext(mock.patch("http.client.HTTPSConnection.connect", lambda it: self.connect(it)))
        self.enterContext(mock.patch("http.client.HTTPSConnection.getresponse", lambda it: self.respond(it)))
        self.answers = []

    def connect(self, connection):
        connection.sock, connection.node_end = map(self.enterContext, socket.socketpair())
        self.node_ends.append(connection.node_end)

    def respond(self, connection):
        connection.node_end.sendall(self.answers.pop(0) if self.answers else ANSWER)
        return http.client.HTTPConnection.getresponse(connection)

    def opened_by(self, client, calls):
        before = len(self.node_ends)
        for _ in range(calls):
            self.assertEqual(client.call("lookouts/get"), {})
        return len(self.node_ends) - before

    def test_calls_share_a_connection_and_the_original_client_is_unchanged(self):
        self.assertEqual(self.opened_by(keeping_connections(self.client), 3), 1)
        self.assertEqual(self.opened_by(self.client, 3), 3)

    def test_a_connection_that_failed_or_was_closed_is_not_used_again(self):
        kept = keeping_connections(self.client)
        self.answers = [ANSWER.replace(b"{}", b"??")]
        self.assertEqual(self.opened_by(kept, 2), 2)
        self.node_ends[-1].close()
        self.assertEqual(self.opened_by(kept, 2), 1)


class ResultsTest(unittest.TestCase):
    def test_a_row_has_percentiles_round_trips_and_shares(self):
        samples = [Sample(FAR, "check", officers.HIT, 60 * n, offline=n <= 5, unchecked=n <= 2) for n in range(1, 101)]
        samples.append(Sample(FAR, "decision", officers.HIT, 1))
        row = [cell.strip() for cell in waits.wait_table(samples, "check").splitlines()[2].strip("|").split("|")]
        self.assertEqual(row, ["600", "hit", "100", "3000 / 5940", "5.0 / 9.9", "4.8 / 9.6", "5.0%", "2.0%", "0.0%"])

    def test_audit_commits_count_from_the_start_of_the_traffic(self):
        metrics = "portcullis_audit_release_seconds_sum {}\nportcullis_audit_release_seconds_count {}\n".format
        lines = waits.audit_table([metrics(9, 10)] * 3, [metrics(9.5, 30), metrics(9, 10), metrics(10, 30)])
        rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in lines.splitlines()[2:]]
        self.assertEqual(rows, [["east", "20", "20", "25"], ["central", "20", "0", ""], ["west", "50", "20", "50"]])

    def test_wrong_answers_and_failed_calls_fail_the_run_but_slow_answers_do_not(self):
        slow = Sample(FAR, "check", officers.HIT, 9000, offline=True, unchecked=True)
        self.assertEqual(waits.faults([slow], [Spread(1, 2, 3)]), [])
        bad = [
            Sample(FAR, "check", officers.HIT, 1, false_go=True),
            Sample(FAR, "check", officers.HIT, 1, error="deadline"),
        ]
        bad.append(Sample(FAR, "check", officers.VISITOR, 1, record_missed=True))
        self.assertEqual(len(waits.faults(bad, [None])), 4)


if __name__ == "__main__":
    unittest.main()
