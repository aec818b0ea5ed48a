"""Tests of the links and the tables. They start no node and use no network."""

import socket
import sys
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "clients/python"))

import officers  # noqa: E402
import waits  # noqa: E402
from officers import Sample, Spread  # noqa: E402
from network import CORE, Links, Site, port_sites  # noqa: E402

FAR = Site(number=4, region=0, link_ms=600, loss=0.01)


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


class ResultsTest(unittest.TestCase):
    def test_a_row_has_percentiles_round_trips_and_shares(self):
        samples = [Sample(FAR, "check", officers.HIT, 60 * n, offline=n <= 5, unchecked=n <= 2) for n in range(1, 101)]
        samples.append(Sample(FAR, "decision", officers.HIT, 1))
        row = [cell.strip() for cell in waits.wait_table(samples, "check").splitlines()[2].strip("|").split("|")]
        self.assertEqual(row, ["600", "hit", "100", "3000 / 5940", "5.0 / 9.9", "4.8 / 9.6", "5.0%", "2.0%", "0.0%"])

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
