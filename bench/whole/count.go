package whole

import (
	"bufio"
	"bytes"
	"os"
	"path/filepath"
)

// count reads all files, which should hold the records numbered from 0. lost counts the missing
// records. repeated counts the surplus lines, including those without a number.
func count(pattern string, records int) (lost, repeated int, err error) {
	names, err := filepath.Glob(pattern)
	if err != nil {
		return 0, 0, err
	}
	seen := make([]bool, records)
	lost = records
	for _, name := range names {
		err := eachLine(name, func(line []byte) {
			number := numberIn(line)
			if number < 0 || number >= records || seen[number] {
				repeated++
				return
			}
			seen[number] = true
			lost--
		})
		if err != nil {
			return 0, 0, err
		}
	}
	return lost, repeated, nil
}

func eachLine(name string, f func([]byte)) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(make([]byte, 256<<10), 2*giant)
	for lines.Scan() {
		f(lines.Bytes())
	}
	return lines.Err()
}

// numberIn returns the number of the record in a line, or -1 if it has none.
func numberIn(line []byte) int {
	at := bytes.IndexByte(line, numberMark)
	if at < 0 || len(line) <= at+numberDigits {
		return -1
	}
	number := 0
	for _, c := range line[at+1 : at+1+numberDigits] {
		if c < '0' || c > '9' {
			return -1
		}
		number = number*10 + int(c-'0')
	}
	return number
}
