package commands

var (
	HelpText       = helpText
	WrapText       = wrapText
	NewRoot        = newRoot
	JoinFlagValues = joinFlagValues
)
