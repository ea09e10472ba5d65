CREATE TABLE shapes (
  id integer PRIMARY KEY, anything geometry, place geometry(Point, 4326), solid geometry(LineStringZ, 3857),
  area geography(Polygon), other geography(Point, 4269), several geometry[]);
