create table concert (
  id integer primary key,
  title text not null,
  free_seats integer not null check (free_seats >= 0)
) strict;
