<?xml version="1.0" encoding="UTF-8"?>
<Cancellation xmlns="urn:portcullis:arrivals:1">
  <Scope>travellers</Scope>
  <Journey>
    <Mode>sea</Mode>
    <Carrier>9000003</Carrier>
    <Number>QUIET HERON</Number>
    <Origin>NASSAU</Origin>
    <Departure>2030-03-13</Departure>
  </Journey>
  <Traveller>
    <Surname>O'Halloran</Surname>
    <GivenNames>Tobias</GivenNames>
    <BirthDate>1990-02-17</BirthDate>
  </Traveller>
</Cancellation>
