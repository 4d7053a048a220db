package compose

import (
	"cmp"
	"fmt"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
)

// maxExpansion is how many bytes all uses of variables in a project can stand for. Variables can use each other, so each line of a file
// can double their size.
const maxExpansion = 4 * maxFile

var errExpansion = fmt.Errorf("the variables expand to more than the limit of %d MiB", maxExpansion>>20)

// An expansion counts the bytes that replace variables, and notes the use of a garbled one.
type expansion struct {
	bytes      int
	garbled    map[string]error // for each garbled variable of .env, the error for its use
	garbledUse error            // the first of those errors that applies
}

// count returns a lookup that counts the values of the given one. Beyond the limit all values are empty, since a lookup cannot fail.
func (e *expansion) count(lookup func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		value, ok := lookup(name)
		e.bytes += len(value)
		e.garbledUse = cmp.Or(e.garbledUse, e.garbled[name])
		if e.err() != nil {
			return "", true
		}
		return value, ok
	}
}

// err returns errExpansion if the limit is exceeded.
func (e *expansion) err() error {
	if e.bytes > maxExpansion {
		return errExpansion
	}
	return nil
}

// limitInterpolation is an option of compose-go that applies the limit to the variables in Compose files.
func (e *expansion) limitInterpolation(o *loader.Options) {
	if o.Interpolate == nil { // the files are not read yet
		return
	}

	substitute := o.Interpolate.Substitute
	o.Interpolate.Substitute = func(text string, values template.Mapping) (string, error) {
		text, err := substitute(text, e.count(values))
		if e.err() != nil {
			return "", errExpansion
		}
		return text, err
	}
}
