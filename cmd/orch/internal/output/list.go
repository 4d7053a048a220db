package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
)

// A List is a response of the API, decoded as one T or several. It keeps the JSON, so that -o json prints what the node sent.
type List[T any] struct {
	Body  []byte // the whole response, for -o json; if nil, the items are printed as an array
	Items []Item[T]
}

// An Item is a T and the JSON it was read from.
type Item[T any] struct {
	Raw   json.RawMessage
	Value T
}

// Read decodes a T or an array of them. Of an array it keeps the items that keep
// accepts, or all if keep is nil.
func Read[T any](body []byte, keep func(T) bool) (List[T], error) {
	var raw []json.RawMessage
	if !bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		raw = []json.RawMessage{body}
	} else if err := json.Unmarshal(body, &raw); err != nil {
		return List[T]{}, notOrch(err)
	}
	l := List[T]{Body: body}
	for _, one := range raw {
		item := Item[T]{Raw: bytes.TrimSpace(one)}
		if err := json.Unmarshal(one, &item.Value); err != nil {
			return List[T]{}, notOrch(err)
		}
		if keep == nil || keep(item.Value) {
			l.Items = append(l.Items, item)
		} else {
			l.Body = nil
		}
	}
	return l, nil
}

func notOrch(err error) error {
	return fmt.Errorf("unexpected response (is this the address of an orch API?): %w", err)
}

// One returns a list of only v, which -o json prints as an object.
func One[T any](v T) (List[T], error) {
	body, err := Encode(v)
	return List[T]{Body: body, Items: []Item[T]{{Raw: bytes.TrimSpace(body), Value: v}}}, err
}

// All returns a list of values, which -o json prints as an array.
func All[T any](values []T) (List[T], error) {
	var l List[T]
	for _, v := range values {
		one, err := One(v)
		if err != nil {
			return l, err
		}
		l.Items = append(l.Items, one.Items...)
	}
	return l, nil
}

// Encode returns v as the API would send it: JSON on one line, with a newline at its end.
func Encode(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, fmt.Errorf("cannot print as JSON: %w", err)
	}
	return CleanJSON(b.Bytes()), nil
}

// PrintJSON writes v to w as JSON on one line, without escaping HTML.
func PrintJSON(w io.Writer, v any) error {
	line, err := Encode(v)
	if err == nil {
		_, err = w.Write(line)
	}
	return err
}

// Values returns the decoded items of l.
func (l List[T]) Values() []T {
	values := make([]T, len(l.Items))
	for i, item := range l.Items {
		values[i] = item.Value
	}
	return values
}

// JSON returns what -o json prints for l: its Body, or else its items as an array.
func (l List[T]) JSON() []byte {
	if l.Body != nil {
		return l.Body
	}
	parts := make([][]byte, len(l.Items))
	for i, item := range l.Items {
		parts[i] = item.Raw
	}
	return slices.Concat([]byte("["), bytes.Join(parts, []byte(",")), []byte("]\n"))
}
