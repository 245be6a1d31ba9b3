package stm

// RaceEnabled tells the external tests that the race detector adds allocations.
const RaceEnabled = raceEnabled
