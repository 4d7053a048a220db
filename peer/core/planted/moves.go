package planted

// The bugs that leave volumes behind. The method of [Bug] with the same name describes each.
const (
	MovesAllOrNothing Bug = 200 + iota
)

// MovesAllOrNothing reports whether a move sends no volume if its target has one of them.
func (b Bug) MovesAllOrNothing() bool { return b == MovesAllOrNothing }
