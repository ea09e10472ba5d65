package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/base/terminal"
)

// listFlags select the part of a long list that a command shows.
type listFlags struct {
	remote
	only  laneFlag
	limit uint64
	after string
}

func (f *listFlags) register(p *program, c *cobra.Command) {
	f.remote.register(p, c)
	f.only.register(c)
	c.Flags().Uint64Var(&f.limit, "limit", 0, fmt.Sprintf("list at most `N` items (default: all, or %d with --after)", api.DefaultPage))
	c.Flags().StringVar(&f.after, "after", "", "start after this `POSITION`, which the previous page printed")
}

func (f *listFlags) page() (apiclient.Page, error) {
	page := apiclient.Page{Limit: f.limit}
	page.Lane = f.only.selected()
	if f.after != "" {
		var err error
		if page.After, err = api.ParsePlace(f.after, 0); err != nil {
			return page, usageError{fmt.Errorf("--after %q: %w", f.after, err)}
		}
		page.Limit = cmp.Or(page.Limit, api.DefaultPage)
	}
	return page, nil
}

// listChunk is how many items a command holds before it prints them.
const listChunk = 1000

// longList is a list that is printed while it arrives.
type longList[T any] struct {
	name   string // names the command's group, and the array in a JSON page
	header []string
	each   func(*apiclient.Client, context.Context, apiclient.Page, func(T) error) (apiclient.Listed, error)
	lane   func(T) uint32
	rows   func(chunk []T) [][]any
}

// print asks for the list and prints it in chunks.
func (l longList[T]) print(ctx context.Context, w io.Writer, f *listFlags) error {
	page, err := f.page()
	if err != nil {
		return err
	}
	var form listForm[T] = &tableList[T]{longList: l, flags: f}
	if f.output == outputJSON {
		form = &jsonList[T]{name: l.name, paged: page.Paged()}
	}
	var (
		chunk []T
		text  bytes.Buffer
	)
	flush := func(end *apiclient.Listed) error {
		text.Reset()
		if err := form.add(&text, chunk); err != nil {
			return err
		}
		if end != nil {
			form.end(&text, end.Next)
		}
		chunk = chunk[:0]
		_, err := w.Write(text.Bytes()) // whole lines: see hint.Writer
		return err
	}
	listed, err := l.each(f.client(), ctx, page, func(item T) error {
		if f.only.wants(l.lane(item)) { // a node of 0.2 sends all lanes
			chunk = append(chunk, item)
		}
		if len(chunk) < listChunk {
			return nil
		}
		return flush(nil)
	})
	if !listed.Complete {
		return err
	}
	return errors.Join(err, flush(&listed))
}

// listForm prints a list as a table or as JSON. add is called at least once before end.
type listForm[T any] interface {
	add(text *bytes.Buffer, chunk []T) error
	end(text *bytes.Buffer, next string)
}

// tableList prints a table. It aligns each chunk by itself, so a column may grow on the way.
type tableList[T any] struct {
	longList[T]
	flags   *listFlags
	columns terminal.Columns
	begun   bool
}

func (t *tableList[T]) add(text *bytes.Buffer, chunk []T) error {
	var rows [][]string
	if !t.begun {
		t.begun, rows = true, append(rows, t.header)
	}
	for _, row := range t.rows(chunk) {
		rows = append(rows, terminal.Cells(row...))
	}
	text.WriteString(t.columns.Text(rows))
	return nil
}

func (t *tableList[T]) end(text *bytes.Buffer, next string) {
	if next == "" {
		return
	}
	limit := ""
	if t.flags.limit > 0 {
		limit = fmt.Sprintf("--limit %d ", t.flags.limit)
	}
	fmt.Fprintf(text, "more: `forebay %s list %s%s--after %s`\n", t.name, t.flags.only.flag(), limit, next)
}

// jsonList prints an indented array. A page is an object with that array and "next".
type jsonList[T any] struct {
	name         string
	paged        bool
	begun, items bool
}

func (j *jsonList[T]) indent() string {
	if j.paged {
		return "  "
	}
	return ""
}

func (j *jsonList[T]) add(text *bytes.Buffer, chunk []T) error {
	switch {
	case j.begun:
	case j.paged:
		fmt.Fprintf(text, "{\n  %q: [", j.name)
	default:
		text.WriteString("[")
	}
	j.begun = true
	encoder := json.NewEncoder(text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent(j.indent()+"  ", "  ")
	for _, item := range chunk {
		if j.items {
			text.WriteString(",")
		}
		j.items = true
		text.WriteString("\n  " + j.indent())
		if err := encoder.Encode(item); err != nil {
			return err
		}
		text.Truncate(text.Len() - 1) // the encoder's newline
	}
	return nil
}

func (j *jsonList[T]) end(text *bytes.Buffer, next string) {
	if j.items {
		text.WriteString("\n" + j.indent())
	}
	switch {
	case !j.paged:
		text.WriteString("]\n")
	case next == "":
		text.WriteString("],\n  \"next\": null\n}\n")
	default:
		fmt.Fprintf(text, "],\n  \"next\": %q\n}\n", next)
	}
}
