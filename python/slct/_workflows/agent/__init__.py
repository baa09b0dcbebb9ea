"""What `slct.openai` changes in the OpenAI Agents SDK."""
