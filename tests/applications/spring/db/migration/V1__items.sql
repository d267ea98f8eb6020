CREATE TABLE spring_item (number int PRIMARY KEY);
