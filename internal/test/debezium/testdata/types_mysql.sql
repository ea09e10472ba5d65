CREATE TABLE wide (
  id INT PRIMARY KEY, one BIT(1), bits BIT(10), all_bits BIT(64), flag TINYINT(1), yes BOOLEAN,
  tiny TINYINT UNSIGNED, small SMALLINT UNSIGNED, medium MEDIUMINT UNSIGNED, whole INT UNSIGNED, big BIGINT UNSIGNED,
  rating ENUM('G', 'PG-13', 'a,b', 'it''s', '2', '1'), features SET('Trailers', 'Deleted Scenes', '4'), released YEAR,
  ratio FLOAT, score DOUBLE, price DECIMAL(5,2) UNSIGNED, span TIME(3), day DATE, wall DATETIME, wall6 DATETIME(6), moment TIMESTAMP(2) NULL,
  fixed BINARY(4), data BLOB, latin VARCHAR(10) CHARACTER SET latin1, doc JSON);
/*!90000 CREATE TABLE vectors (id INT PRIMARY KEY, embedding VECTOR(3)) */;
CREATE TABLE shapes (
  id INT PRIMARY KEY, anything GEOMETRY NOT NULL, place POINT /*!80003 SRID 4326 */, spot POINT, line LINESTRING, area POLYGON,
  spots MULTIPOINT, lines_ MULTILINESTRING, areas MULTIPOLYGON, several GEOMETRYCOLLECTION);
CREATE TABLE zeros (
  id INT PRIMARY KEY, day DATE, wall DATETIME, moment TIMESTAMP NULL,
  required_day DATE NOT NULL, required_wall DATETIME NOT NULL, required_moment TIMESTAMP NOT NULL,
  default_day DATE NOT NULL DEFAULT '0000-00-00', default_wall DATETIME NOT NULL DEFAULT '0000-00-00 00:00:00',
  default_moment TIMESTAMP(2) NOT NULL DEFAULT '0000-00-00 00:00:00', released YEAR);
CREATE TABLE huge (id INT PRIMARY KEY, big BIGINT UNSIGNED);
