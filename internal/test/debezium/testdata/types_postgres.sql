CREATE TYPE rating AS ENUM ('G', 'PG-13', 'it''s');
CREATE DOMAIN release_year AS integer CHECK (VALUE >= 1901);
CREATE DOMAIN price AS numeric(6,2);
CREATE DOMAIN label AS varchar(20);
CREATE DOMAIN short_label AS label;
CREATE TABLE wide (
  id integer PRIMARY KEY, pairs hstore, spot point, one bit(1), bits bit(10), long_bits bit(70), some_bits varbit(20),
  rating rating, ratings rating[], released release_year, price price, label short_label, words tsvector,
  ints int4range, bigs int8range, nums numrange, days daterange, walls tsrange, moments tstzrange,
  addr inet, net cidr, mac macaddr, mac8 macaddr8, addrs inet[], cash money, span interval, page xml, name citext, path ltree,
  object oid, letter "char", zoned timetz, flags boolean[], codes char(2)[], spans int4range[], stamps timestamptz[]);
CREATE TABLE spots (spot point NOT NULL, pairs hstore NOT NULL, one bit(1) NOT NULL DEFAULT B'1', id integer PRIMARY KEY);
