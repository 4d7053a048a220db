package commands

var (
	NewRoot        = newRoot
	JoinFlagValues = joinFlagValues
)
