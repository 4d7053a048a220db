package discover

// Names for the tests.
var (
	PackQuestion = packQuestion
	ReadQuestion = readQuestion
	PackAnswer   = packAnswer
	ReadAnswer   = readAnswer
)

type (
	Number = nonce
	Budget = rateLimit
)

const MaxAnswers = maxAnswers

var Take = (*rateLimit).take
