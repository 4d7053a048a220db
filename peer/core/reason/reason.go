package reason

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Reason is an explanation for users. It consists of a code and its format arguments, called facts. A nil *Reason means no reason.
type Reason struct {
	code  Code
	facts []any
	kind  Kind // set only by [Stored]
}

// A Code identifies one kind of reason. Its value is the sentence for users, as a format with a fmt verb for each fact.
type Code string

// New returns a reason with that code. It needs one fact for each verb in the code.
func New(code Code, facts ...any) *Reason { return &Reason{code: code, facts: facts} }

// FromText wraps an already formatted message, such as one from a record or another node. It returns nil if the text is empty.
func FromText(text string) *Reason { return Stored(text, "") }

// Stored is like [FromText] for a sentence that comes with its kind.
func Stored(text string, kind Kind) *Reason {
	if text == "" {
		return nil
	}
	return &Reason{code: "%s", facts: []any{text}, kind: kind}
}

// FromError returns a reason with the text of err. If err is or wraps an [Error], it has the kind of that error's reason.
func FromError(err error) *Reason {
	var known Error
	errors.As(err, &known)
	return Stored(err.Error(), known.Why.Kind())
}

// Is reports whether the reason has the given code. It returns false for a nil reason.
func (r *Reason) Is(code Code) bool { return r != nil && r.code == code }

// String returns the sentence for users, or "" if r is nil. If the last fact is "", the colon before it is left out.
func (r *Reason) String() string {
	if r == nil {
		return ""
	}
	return strings.TrimSuffix(fmt.Sprintf(string(r.code), r.facts...), ": ")
}

// Replace returns a copy of the reason with one code substituted for another, including in nested reasons. Both codes must take the same
// arguments.
func (r *Reason) Replace(oldCode, newCode Code) *Reason {
	if r == nil {
		return nil
	}

	out := &Reason{code: r.code, facts: slices.Clone(r.facts), kind: r.kind}
	if out.code == oldCode {
		out.code = newCode
	}
	for i, fact := range out.facts {
		if nested, ok := fact.(*Reason); ok {
			out.facts[i] = nested.Replace(oldCode, newCode)
		}
	}
	return out
}

// Err returns r as an [Error].
func (r *Reason) Err() error { return Error{r} }

// An Error is an error whose text is the sentence of a reason.
type Error struct{ Why *Reason }

func (e Error) Error() string { return e.Why.String() }

// Join joins the texts that are not "" with semicolons. It may overwrite the elements of texts.
func Join(texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), "; ")
}

// A List is a fact that consists of several paths or names.
type List []string

// String names the first three elements, and counts the rest.
func (l List) String() string {
	if len(l) > 3 {
		return fmt.Sprintf("%s and %d more", strings.Join(l[:3], ", "), len(l)-3)
	}
	return strings.Join(l, ", ")
}

// A Silence is a fact that says for how long something has not responded.
type Silence time.Duration

// String returns a phrase such as "has not responded for 20 s". It rounds down, so that the text does not change all the time.
func (s Silence) String() string {
	d := time.Duration(s)
	switch {
	case d < 10*time.Second:
		return "is not responding"
	case d < time.Minute:
		return fmt.Sprintf("has not responded for %d s", d/(10*time.Second)*10)
	case d < 2*time.Hour:
		return fmt.Sprintf("has not responded for %d min", d/time.Minute)
	default:
		return fmt.Sprintf("has not responded for %d h", d/time.Hour)
	}
}

// Combine joins two reasons with a semicolon. If one is nil, it returns the other.
func Combine(first, second *Reason) *Reason {
	if first == nil {
		return second
	}
	if second == nil {
		return first
	}
	return New(JoinedBySemicolon, first, second)
}
