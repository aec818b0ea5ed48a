//! Reads and writes the UN/EDIFACT messages PAXLST, PNRGOV and CUSRES.
