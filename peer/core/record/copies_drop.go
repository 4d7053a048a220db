package record

// A copy has a history that no other machine has. So it goes only if a person removes it, or lowers the number of copies of the job
// that asked for it. Copies stay if that job is removed and another one asks for fewer, or if there are more than wanted since a
// node is back whose copy was replaced. Users are told of both.

// ReplicaDemand says which job asked for the most copies of a volume when its home looked last.
type ReplicaDemand struct {
	Job         string `json:"job"`
	Incarnation int64  `json:"life"`
	Count       int    `json:"count"`
}
