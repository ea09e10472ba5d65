CREATE TYPE THINGS_mood AS ENUM ('sad', 'glad');
CREATE TABLE THINGS (
  id bigint PRIMARY KEY, qty integer NOT NULL, small smallint, flag boolean,
  ratio real, score double precision, price numeric(12,2), amount numeric,
  name varchar(40) DEFAULT 'unnamed', code char(3), body text, data bytea,
  day date, clock time, clock3 time(3), zoned timetz, wall timestamp, wall3 timestamp(3),
  moment timestamptz, span interval,
  doc json, docb jsonb, ref uuid, mood THINGS_mood, addr inet,
  tags text[], counts integer[], prices numeric(8,2)[], days date[], refs uuid[]
);
