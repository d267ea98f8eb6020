/* Puts the counters of gcov on memory pages of their own, which hooks.c replaces by a shared file. */
SECTIONS
{
	.counters (NOLOAD) : ALIGN(65536)
	{
		counters_begin = .;
		*(.bss.__gcov0.*)
		. = ALIGN(65536);
		counters_end = .;
	}
}
INSERT BEFORE .bss;
