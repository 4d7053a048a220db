package api

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
)

// A StringList is a list of strings that can be compared with ==. In JSON it is an array. Its zero value is the empty list.
type StringList string

// NewStringList returns a list of the given items. An item must not be empty or contain a newline.
func NewStringList(items ...string) StringList { return StringList(strings.Join(items, "\n")) }

// Items returns the strings of l.
func (l StringList) Items() []string {
	if l == "" {
		return nil
	}
	return strings.Split(string(l), "\n")
}

// MarshalJSON writes l as an array.
func (l StringList) MarshalJSON() ([]byte, error) { return json.Marshal(listOrEmpty(l.Items())) }

// UnmarshalJSON reads an array of strings.
func (l *StringList) UnmarshalJSON(b []byte) error {
	var items []string
	if err := json.Unmarshal(b, &items); err != nil {
		return err
	}
	if slices.ContainsFunc(items, func(s string) bool { return s == "" || strings.Contains(s, "\n") }) {
		return errors.New("list items must not be empty or contain a line break")
	}
	*l = NewStringList(items...)
	return nil
}
