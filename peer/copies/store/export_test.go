package store

var ReadStep, WriteStep = readStep, writeStep
