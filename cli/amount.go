package cli

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/muster-cloud/muster/internal/units"
	"github.com/muster-cloud/muster/model"
)

// amountValue is a flag for an integer with its own parser. Files use the same parsers, so their errors never contain
// the text.
type amountValue struct {
	to    *int
	kind  string
	parse func(text string) (int, error)
}

func (v amountValue) String() string { return strconv.Itoa(*v.to) }
func (v amountValue) Type() string   { return v.kind }

func (v amountValue) Set(text string) (err error) {
	*v.to, err = v.parse(text)
	return err
}

// readCPUs parses a number of cores, such as 1.5, and returns it as the nearest percentage of one core.
func readCPUs(text string) (int, error) {
	text = strings.TrimSpace(text)
	cores, err := strconv.ParseFloat(text, 64)
	percent := math.Round(cores * 100)
	decimal := err == nil && strings.Trim(text, ".0123456789") == ""
	if !decimal || percent < model.MinCPULimit || percent > model.MaxCPULimit {
		return 0, fmt.Errorf("use a number of cores from %g to %d, such as 1.5",
			model.MinCPULimit/100.0, model.MaxCPUCount)
	}
	return int(percent), nil
}

// readMiB parses a size and returns it in MiB, which is also the unit of a number alone.
func readMiB(text string) (int, error) {
	size, err := units.Size(text, units.MiB)
	return int(size), err
}

// readMemory is like readMiB, for the memory limit of an instance.
func readMemory(text string) (int, error) {
	size, err := readMiB(text)
	if err == nil && (size < model.MinMemLimitMB || size > model.MaxMemoryMB) {
		return 0, fmt.Errorf("use a size from %s to %s, such as 512M or 3G; a number alone means MiB",
			units.FormatSize(model.MinMemLimitMB*units.MiB), units.FormatSize(model.MaxMemoryMB*units.MiB))
	}
	return size, err
}

// readInteger parses a whole number. Unlike pflag, it does not take leading zeros for an octal number.
func readInteger(text string) (int, error) {
	if n, err := strconv.Atoi(text); err == nil {
		return n, nil
	}
	n, err := strconv.ParseInt(text, 0, 0) // such as 0x50 and 8_000
	if err != nil {
		return 0, errors.New("use a whole number")
	}
	return int(n), nil
}
