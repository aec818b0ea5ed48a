"""Calls a portal with yente-client. tests/browser/yente.spec.js imports the lists beside it and then runs this."""

import os
import unittest
from urllib.parse import urlsplit

from yente_client import Client, entities, exceptions  # type: ignore[import-not-found]

URL = os.environ["PORTAL_URL"]
NAME = "Ysolde Quarrenby"
LISTED = entities.Person(name=[NAME], birthDate=["1971-03"], nationality=["gb"])


class YenteClient(unittest.TestCase):
    """Leaves out `programs`, which calls a public address whatever the base URL is."""

    def connect(self, key: str | None) -> Client:
        self.assertIn(urlsplit(URL).hostname, ["127.0.0.1", "localhost"])
        return self.enterContext(Client(base_url=URL, api_key=key))

    def setUp(self) -> None:
        self.client = self.connect(os.environ["PORTAL_KEY"])

    def test_only_health_needs_no_key(self) -> None:
        for client in map(self.connect, [None, "wrong"]):
            self.assertEqual((client.healthz().status, client.readyz().status), ("ok", "ok"))
            self.assertRaises(exceptions.AuthenticationError, client.match, LISTED)

    def test_catalog_and_algorithms(self) -> None:
        catalog = self.client.datasets()
        self.assertIn("yente-test", catalog.datasets[0].children)
        self.assertIn("yente-test", catalog.current)
        self.assertEqual(self.client.algorithms().best, "portcullis")

    def test_match_then_fetch(self) -> None:
        answer = self.client.match(LISTED)
        (found,) = answer.matches
        self.assertEqual((found.caption, found.schema_, found.datasets), (NAME, "Person", ["yente-test"]))
        self.assertEqual((answer.total.value, answer.total.relation), (1, "eq"))
        self.assertEqual(found.properties["nationality"], ["gb"])
        self.assertEqual(found.explanations["name"].candidate, NAME)
        self.assertEqual(self.client.fetch(found.id).properties, found.properties)
        self.assertEqual(self.client.match(LISTED, exclude_entities=[found.id]).results, [])
        self.assertRaises(exceptions.NotFoundError, self.client.adjacent, found.id)
        self.assertRaises(exceptions.NotFoundError, self.client.statements)

    def test_every_kind_and_value_is_screened(self) -> None:
        for query, schema in [
            (entities.Person(firstName=["Isolde"], lastName=["Quarrenby"]), "Person"),
            (entities.Person(name=["Abra Quoll"], alias=[NAME], birthDate=["1950", "1971"]), "Person"),
            (entities.Person(name=["Abra Quoll"], passportNumber=["A1900112", "YQ7730412"]), "Person"),
            (entities.Company(name=["Zelvarik Maritime Holdings Ltd"], jurisdiction=["cy"]), "Organization"),
            (entities.Organization(registrationNumber=["ZM4471902"]), "Organization"),
            (entities.LegalEntity(name=[NAME]), "Person"),
            (entities.Company(name=["Threnwick Obolensk"]), "Person"),
            (entities.Company(idNumber=["YQ7730412"]), "Person"),
            (entities.Vessel(name=[NAME]), "Vessel"),
            (entities.Vessel(imoNumber=["IMO9074729"]), "Vessel"),
            (entities.Airplane(registrationNumber=["N774YQ"]), "Airplane"),
        ]:
            with self.subTest(query=query.to_payload()):
                found = self.client.match(query, datasets=["yente-test"]).matches
                self.assertEqual([it.schema_ for it in found], [schema])

    def test_weak_results_are_not_matches(self) -> None:
        namesake = entities.Person(name=[NAME], birthDate=["1999-12-24"])
        self.assertFalse(self.client.match(namesake).top.match)
        self.assertTrue(self.client.match(namesake, threshold=0.2).top.match)
        self.assertFalse(self.client.match(LISTED, threshold=1, cutoff=0.5).top.match)

    def test_matches_beyond_the_page_are_counted(self) -> None:
        answer = self.client.match(entities.LegalEntity(name=[NAME, "Zelvarik Maritime Holdings Ltd"]), limit=1)
        self.assertEqual(len(answer.results), 1)
        self.assertGreaterEqual(answer.total.value, 2)

    def test_filters_are_applied_or_refused(self) -> None:
        match = self.client.match
        self.assertTrue(match(LISTED, datasets=["lookouts", "yente-test"], changed_since="2020-01-01T10:00").matches)
        self.assertFalse(match(LISTED, datasets=["lookouts"]).results)
        self.assertFalse(match(LISTED, exclude_datasets=["yente-test"]).results)
        self.assertFalse(match(LISTED, exclude_schemata=["Person"]).results)
        self.assertFalse(match(LISTED, changed_since="2999-01-01").results)
        self.assertRaises(exceptions.NotFoundError, match, LISTED, datasets=["misspelt"])
        self.assertTrue(match(LISTED, topics=["sanction"]).matches, "its topics are unknown")
        self.assertRaises(exceptions.BadRequestError, match, LISTED, weights={"name": 1})

    def test_a_whole_entity_is_screened(self) -> None:
        aliases = [f"Brisa Qua{one}{two}" for one in "abcdefghijklmnopqrst" for two in ["ke", "lo", "mu"]]
        whole = entities.Person(
            name=aliases[:30],
            alias=[*aliases[30:], "Unknown", NAME],
            birthDate=["1950", "1971-03-09", "1988-01-02"],
            citizenship=["suhh", "ru", "gb"],
            idNumber=["45 07; series IV", "****1902"],
        )
        self.assertEqual([it.caption for it in self.client.match(whole).matches], [NAME])

    def test_topics_and_ids_of_the_source(self) -> None:
        query = entities.Person(name=["Casimira Oldenbarnevelt"])
        by_source = self.connect(os.environ["PORTAL_SOURCE_KEY"])
        self.assertEqual(self.client.match(query, limit=1).total.value, 2)
        for topic, start in [("role.pep", "NK-yente7"), ("crime", "test-registry-")]:
            answer = self.client.match(query, topics=[topic], limit=1)
            ((found,), total) = answer.matches, answer.total.value
            (source_id,) = found.referents
            self.assertEqual((source_id[: len(start)], total), (start, 1))
            self.assertIn(topic, found.properties["topics"])
            self.assertEqual(self.client.fetch(source_id).id, found.id)
            self.assertEqual(by_source.fetch(found.id).id, source_id)
            self.assertEqual(by_source.match(query, topics=[topic]).top.id, source_id)
            self.assertEqual(by_source.match(query, topics=[topic], exclude_entities=[source_id]).results, [])
        numbered = by_source.match(LISTED).top
        self.assertEqual((numbered.id, by_source.fetch(numbered.id).caption), ("yente-test:1", NAME))
        self.assertEqual(by_source.match(LISTED, exclude_entities=[numbered.id]).results, [])

    def test_search(self) -> None:
        search = self.client.search
        pages = [search("Quarrenby", limit=1, offset=offset).results[0] for offset in (0, 1)]
        self.assertEqual({it.schema_ for it in pages}, {"Person", "Vessel"})
        self.assertEqual(search(NAME, schema="Vessel").results[0].schema_, "Vessel")
        self.assertEqual(search(NAME, countries=["gb"]).results[0].schema_, "Person")
        for number, schema in [("YQZ 7741", "Vehicle"), ("9074729", "Vessel"), ("YQ7730412", "Person")]:
            self.assertEqual(search(number, datasets=["yente-test"]).results[0].schema_, schema)
        for text in ["", "Quarr*"]:
            self.assertRaises(exceptions.BadRequestError, search, text)

    def test_a_hidden_lookout_is_like_a_missing_one(self) -> None:
        name, hidden = os.environ["HIDDEN_NAME"], os.environ["HIDDEN_ID"]
        self.assertEqual(self.client.match(entities.Person(name=[name])).results, [])
        self.assertNotIn(hidden, [it.id for it in self.client.search(name).results])
        for entity_id in [hidden, "Q7747"]:
            self.assertRaisesRegex(exceptions.NotFoundError, "no such entity", self.client.fetch, entity_id)

    def test_a_stolen_passport_is_a_match(self) -> None:
        (found,) = self.client.match(entities.Person(passportNumber=[os.environ["STOLEN_NUMBER"]])).matches
        self.assertIn("stolen", self.client.fetch(found.id).caption)


if __name__ == "__main__":
    unittest.main()
