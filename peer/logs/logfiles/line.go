package logfiles

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"strconv"
)

// AppendLine appends a line to those for one [Dir.Append]. The unit of the time is the caller's, and the text has no line break.
func AppendLine(lines []byte, time int64, text []byte) []byte {
	if len(lines) == 0 {
		lines = append(lines, '\n') // ends a line that a crash or a full disk has cut
	}
	sumAt := len(lines)
	lines = append(lines, "00000000 "...)
	restAt := len(lines)
	lines = strconv.AppendInt(lines, time, 10)
	lines = append(lines, ' ')
	lines = append(lines, text...)
	sum := checksum(lines[restAt:])
	copy(lines[sumAt:], sum[:])
	return append(lines, '\n')
}

// CutLine returns the time and the text of a line without its line break. Ok is false if the line is damaged.
func CutLine(line []byte) (time int64, text []byte, ok bool) {
	sum, rest, _ := bytes.Cut(line, []byte{' '})
	if want := checksum(rest); !bytes.Equal(sum, want[:]) {
		return 0, nil, false
	}
	digits, text, _ := bytes.Cut(rest, []byte{' '})
	time, err := strconv.ParseInt(string(digits), 10, 64)
	return time, text, err == nil
}

func checksum(b []byte) (digits [8]byte) {
	var sum [4]byte
	binary.BigEndian.PutUint32(sum[:], crc32.ChecksumIEEE(b))
	hex.Encode(digits[:], sum[:])
	return digits
}
