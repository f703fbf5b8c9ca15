import { isValidElement, memo, type ReactNode } from 'react';
import { Card, Empty } from './card';
import { type Filtered, Note } from './resource';

export interface Column<Row> {
  title: string;
  cell: (row: Row) => ReactNode;
  note?: (row: Row) => ReactNode; // in small type below the cell
  wide?: boolean; // left out on narrow screens
  long?: boolean; // has sentences
}

interface Props<Row> {
  label: string;
  look?: string; // its class
  columns: Column<Row>[];
  rows?: Row[]; // undefined while they load
  id: (row: Row) => string;
  empty?: ReactNode;
  more?: () => void;
}

const classOf = <Row,>(c: Column<Row>): string => [c.wide && 'wide', c.long && 'long'].filter(Boolean).join(' ');

function TableRow<Row>({ id, row, columns }: { id: string; row: Row; columns: Column<Row>[] }): ReactNode {
  return (
    <tr data-id={id}>
      {columns.map((c) => (
        <td key={c.title} className={classOf(c)} data-title={c.title}>
          {c.cell(row)}
          <Note>{c.note?.(row)}</Note>
        </td>
      ))}
    </tr>
  );
}

// SameRow is drawn again only when its row or the columns are other objects.
const SameRow = memo(TableRow) as typeof TableRow;

export function Table<Row>({ label, look, columns, rows, id, empty, more }: Props<Row>): ReactNode {
  if (!rows) return null;
  if (rows.length === 0)
    return isValidElement(empty) && empty.type === Empty ? empty : <p className="empty">{empty}</p>;
  return (
    <>
      <table className={look} aria-label={label}>
        <thead>
          <tr>
            {columns.map((c) => (
              <th key={c.title} scope="col" className={classOf(c)}>
                {c.title === 'Actions' ? <span className="unseen">{c.title}</span> : c.title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <SameRow key={id(row)} id={id(row)} row={row} columns={columns} />
          ))}
        </tbody>
      </table>
      {more && (
        <p>
          <button onClick={more}>
            Show more<span className="unseen"> {label}</span>
          </button>
        </p>
      )}
    </>
  );
}

type ListProps<Row> = Pick<Props<Row>, 'columns' | 'id'> & { title: string; of: Filtered<Row>; children: ReactNode };

// ListCard is a table with its search box. Its children stand for a list without entries.
export function ListCard<Row>({ title, of, children, ...table }: ListProps<Row>): ReactNode {
  return (
    <Card title={title} actions={of.box}>
      <Table empty={children} {...table} {...of.table} />
    </Card>
  );
}
