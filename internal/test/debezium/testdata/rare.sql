CREATE EXTENSION hstore;
CREATE TABLE rare (
  id numeric(6,1), day date, bits bit(10), some_bits varbit(20), spot point, cash money, pairs hstore,
  walls timestamp(3)[], clocks time(3)[], docs jsonb[], amounts numeric[], blobs bytea[], never date, ever date,
  midnight time, PRIMARY KEY (id, day));
INSERT INTO rare VALUES (
  1.5, '2026-03-01', B'0100000011', B'101', '(1.5,2)', 12.34, 'a=>1', '{2026-03-01 13:14:15.123}', '{13:14:15.123}',
  ARRAY['{"a": 1}'::jsonb], '{1.5}', ARRAY['\x01'::bytea], 'infinity', '-infinity', '24:00');
